//! The macro that generates a struct, its reader and its writer from a list of fields.

/// Expands to its first argument, so that an optional argument can be followed by a fallback.
macro_rules! first {
    ($first:expr $(, $rest:expr)*) => {
        $first
    };
}

/// [`crate::messages`] explains the syntax.
macro_rules! table {
    ($($(#[$doc:meta])* $name:ident {
        $($field:ident: $kind:ty $([$versions:expr $(, tag $tag:literal)?])? $(= $usual:expr)?,)+
    })+) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name {
            $(pub $field: $kind,)+
        }

        impl Default for $name {
            fn default() -> Self {
                $name { $($field: first!($($usual,)? Default::default()),)+ }
            }
        }

        impl $crate::field::Field for $name {
            #[inline]
            fn read(from: &mut $crate::field::Reader<'_>) -> Result<Self, $crate::Malformed> {
                let mut read = Self::default();
                $(if first!($(first!($({ let _ = $tag; false },)? from.has($versions)),)? true) {
                    read.$field = from.field(stringify!($field))?;
                })+
                from.tagged(&mut |_tag, _from| {
                    $($($(if _tag == $tag && _from.has($versions) {
                        read.$field = _from.field(stringify!($field))?;
                    })?)?)+
                    Ok(())
                })?;
                Ok(read)
            }

            fn write(&self, to: &mut $crate::field::Writer) {
                $(if first!($(first!($({ let _ = $tag; false },)? to.has($versions)),)? true) {
                    self.$field.write(to);
                })+
                to.tagged(&[$($($(
                    (to.has($versions) && self.$field != Self::default().$field)
                        .then_some(($tag, &self.$field)),
                )?)?)+]);
            }
        }
    )+};
}

/// Makes a struct nullable. A marker byte precedes it, which is 1 for a value. For null it is -1,
/// or 0 in a tagged field.
macro_rules! nullable {
    ($name:ident, $null:literal) => {
        impl $crate::field::Field for Option<$name> {
            fn read(from: &mut $crate::field::Reader<'_>) -> Result<Self, $crate::Malformed> {
                (i8::read(from)? > $null).then(|| $name::read(from)).transpose()
            }

            fn write(&self, to: &mut $crate::field::Writer) {
                self.as_ref().map_or($null, |_| 1_i8).write(to);
                self.iter().for_each(|value| value.write(to));
            }
        }
    };
}
