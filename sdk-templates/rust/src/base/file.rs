//! Reads token, certificate and key files as editors save them.

use std::fs::File;
use std::io::Read;
use std::path::Path;

/// The largest such file. The limit keeps a path such as `/dev/zero` from using up memory.
const TEXT_FILE_MAX: u64 = 4 << 20;

/// Reads a text file in UTF-8, or in UTF-16 with a byte order mark, and drops every such mark.
pub(crate) fn read_text_file(name: &Path) -> Result<String, String> {
    let mut content = Vec::new();
    File::open(name)
        .and_then(|file| file.take(TEXT_FILE_MAX + 1).read_to_end(&mut content))
        .map_err(|error| format!("{}: {error}", name.display()))?;
    if content.len() as u64 > TEXT_FILE_MAX {
        return Err(format!("{}: larger than {TEXT_FILE_MAX} bytes", name.display()));
    }
    let text = match content.as_slice() {
        [0xff, 0xfe, rest @ ..] => from_utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => from_utf16(rest, u16::from_be_bytes),
        other => String::from_utf8_lossy(other).into_owned(),
    };
    Ok(text.replace('\u{feff}', ""))
}

fn from_utf16(content: &[u8], unit: fn([u8; 2]) -> u16) -> String {
    let units: Vec<u16> = content.as_chunks().0.iter().copied().map(unit).collect();
    String::from_utf16_lossy(&units)
}

#[cfg(test)]
mod tests {
    use super::read_text_file;

    #[test]
    fn marks_are_dropped_and_the_size_is_limited() {
        let name = std::env::temp_dir().join(format!("fitz-text-{}", std::process::id()));
        for content in [&b"\xef\xbb\xbfab"[..], b"\xff\xfea\0b\0", b"\xfe\xff\0a\0b"] {
            std::fs::write(&name, content).unwrap();
            assert_eq!(read_text_file(&name).unwrap(), "ab");
        }
        std::fs::write(&name, vec![0; 5 << 20]).unwrap();
        assert!(read_text_file(&name).unwrap_err().contains("larger than"));
        std::fs::remove_file(name).unwrap();
    }
}
