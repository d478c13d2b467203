use std::fs;

use super::*;

#[test]
fn every_form_gives_the_same_text_and_is_written_back() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let sample = "a = 'ä🚀'\n\nb\n";
    for encoding in [Encoding::Utf8, Encoding::Utf16Little, Encoding::Utf16Big] {
        for (has_mark, line_end) in
            [true, false].into_iter().flat_map(|mark| ["\n", "\r\n", "\r"].map(|end| (mark, end)))
        {
            let form = Form { encoding, has_mark, line_end };
            fs::write(&file, form.encode(sample)).unwrap();
            assert_eq!(text(file.path(), SETTINGS).unwrap(), sample, "{form:?}");
            assert_eq!(verbatim(file.path(), SETTINGS).unwrap().contains('\r'), line_end == "\r\n");
            assert_eq!(decode(form.encode(sample)).unwrap().1, form);
        }
    }
    assert_eq!(decode(b"\xff\xfea\0\r\0\n\0".to_vec()).unwrap().0, "a\r\n");
    assert_eq!(decode(b"\xfe\xff\0\xe4".to_vec()).unwrap().0, "ä");
}

#[test]
fn what_is_no_text_is_refused() {
    let why = |bytes: &[u8]| decode(bytes.to_vec()).unwrap_err().to_string();
    assert_eq!(why(b"a\ngr\xfcn"), "not UTF-8 text at line 2 column 3");
    assert_eq!(why(b"\xff\xfea\0\0\xd8"), "not UTF-16 text at line 1 column 2");
    assert_eq!(why(b"\xff\xfea\0b"), "not UTF-16 text at line 1 column 2");
    assert_eq!(why(b"\x7fELF\0\0"), "this is a binary file");
    assert_eq!(why(b"\xff\xfe\0\0a\0\0\0"), "this is a binary file");
}

#[test]
fn the_limit_holds_for_files_and_streams() {
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(SETTINGS).unwrap();
    assert_eq!(bytes(file.path(), SETTINGS).unwrap().len() as u64, SETTINGS);
    file.as_file().set_len(SETTINGS + 1).unwrap();
    for path in [file.path(), Path::new("/dev/zero")] {
        assert_eq!(text(path, SETTINGS).unwrap_err().to_string(), "larger than 4 MiB");
    }
    assert!(text(Path::new("/nowhere"), SETTINGS).unwrap_err().is_missing());
}

#[test]
fn fuzz_encodings() {
    testing::fuzz(&["\u{feff}ä = 1\r\nb\r\n", "a\0=\0\n\0b\0", "\0a\0\r\0b"], |bytes| {
        let Ok((text, form)) = decode(bytes.to_vec()) else { return };
        assert!(!text.starts_with(MARK) && !text.contains('\0') && text.len() <= 2 * bytes.len());
        if !text.contains('\r') {
            assert_eq!(decode(Form { has_mark: true, ..form }.encode(&text)).unwrap().0, text);
        }
    });
}
