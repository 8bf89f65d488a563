//! Decodes a question file as editors save it, by the rules for the server's settings file: UTF-8
//! with or without a byte-order mark, or UTF-16 with one.

/// Returns the text, or what is wrong with the bytes and what to do about it.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    match bytes {
        [0xff, 0xfe, text @ ..] => utf16(text, u16::from_le_bytes),
        [0xfe, 0xff, text @ ..] => utf16(text, u16::from_be_bytes),
        _ => utf8(bytes),
    }
    .and_then(|text| {
        if text.contains('\0') {
            Err("it has zero bytes, as UTF-16 without a byte-order mark or UTF-32 has".into())
        } else {
            Ok(text)
        }
    })
    .map_err(|why| format!("{why}; save the file as UTF-8"))
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    text.ok().filter(|_| rest.is_empty()).ok_or_else(|| "its UTF-16 text is damaged".to_string())
}

fn utf8(bytes: &[u8]) -> Result<String, String> {
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let line =
            1 + bytes.iter().take(error.valid_up_to()).filter(|byte| **byte == b'\n').count();
        format!("line {line} has a character that is not UTF-8")
    })?;
    Ok(text.trim_start_matches('\u{feff}').to_string())
}
