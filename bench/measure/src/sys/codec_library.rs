//! Calls the system's C libraries of the codecs, which are the yardstick for validation. They are
//! loaded at run time, so that no build needs them.

use std::ffi::{CStr, c_int, c_void};
use std::mem::transmute_copy;

use ringlog_engine::format::batch::Codec;

type Context = *mut c_void;
type NewContext = unsafe extern "C" fn() -> Context;

/// A library's function that decompresses, with its context. Neither is ever released.
pub enum CodecLibrary {
    Gzip(
        unsafe extern "C" fn(Context, *const u8, usize, *mut u8, usize, *mut usize) -> c_int,
        Context,
    ),
    Snappy(unsafe extern "C" fn(*const u8, usize, *mut u8, *mut usize) -> c_int),
    Lz4(unsafe extern "C" fn(*const u8, *mut u8, c_int, c_int) -> c_int),
    Zstd(unsafe extern "C" fn(Context, *mut u8, usize, *const u8, usize) -> usize, Context),
}

impl CodecLibrary {
    pub fn file_name(codec: Codec) -> &'static CStr {
        match codec {
            Codec::Gzip => c"libdeflate.so.0",
            Codec::Snappy => c"libsnappy.so.1",
            Codec::Lz4 => c"liblz4.so.1",
            Codec::Zstd | Codec::None => c"libzstd.so.1",
        }
    }

    /// A static program cannot load a library, because that would bring a second C library along.
    pub const CAN_BE_LOADED: bool = !cfg!(target_feature = "crt-static");

    /// Returns `None` if the library is not installed, or cannot be loaded.
    pub fn open(codec: Codec) -> Option<Self> {
        if !Self::CAN_BE_LOADED {
            return None;
        }
        // SAFETY: the name is a C string, and these libraries run no code of note when they load.
        let library = unsafe { libc::dlopen(Self::file_name(codec).as_ptr(), libc::RTLD_NOW) };
        if library.is_null() {
            return None;
        }
        // SAFETY: the library is loaded, and each function has the type that its header declares.
        // Those that allocate a context have no preconditions.
        unsafe {
            let context = |name| Some(function::<NewContext>(library, name)?());
            let context = |name| context(name).filter(|context: &Context| !context.is_null());
            Some(match codec {
                Codec::Gzip => Self::Gzip(
                    function(library, c"libdeflate_gzip_decompress")?,
                    context(c"libdeflate_alloc_decompressor")?,
                ),
                Codec::Snappy => Self::Snappy(function(library, c"snappy_uncompress")?),
                Codec::Lz4 => Self::Lz4(function(library, c"LZ4_decompress_safe")?),
                Codec::Zstd => Self::Zstd(
                    function(library, c"ZSTD_decompressDCtx")?,
                    context(c"ZSTD_createDCtx")?,
                ),
                Codec::None => return None,
            })
        }
    }

    /// Decompresses a gzip member, a zstd frame or a block of the others, and returns its length.
    pub fn decompress(&mut self, input: &[u8], out: &mut [u8]) -> Option<usize> {
        let (from, len, to, mut space) = (input.as_ptr(), input.len(), out.as_mut_ptr(), out.len());
        // SAFETY: each function gets both slices with their lengths, and stays within them. The
        // context belongs to `self` alone.
        unsafe {
            match *self {
                Self::Gzip(call, context) => {
                    (call(context, from, len, to, space, &mut space) == 0).then_some(space)
                }
                Self::Snappy(call) => (call(from, len, to, &mut space) == 0).then_some(space),
                Self::Lz4(call) => {
                    call(from, to, len.try_into().ok()?, space.try_into().ok()?).try_into().ok()
                }
                Self::Zstd(call, context) => {
                    Some(call(context, to, space, from, len)).filter(|written| *written <= space)
                }
            }
        }
    }
}

/// # Safety
///
/// `library` must be loaded, and `F` must be the function's type.
unsafe fn function<F>(library: *mut c_void, name: &CStr) -> Option<F> {
    // SAFETY: the caller vouches for both.
    unsafe {
        let address = libc::dlsym(library, name.as_ptr());
        (!address.is_null()).then(|| transmute_copy(&address))
    }
}
