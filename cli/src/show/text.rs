//! Texts within a line: durations, times, and what other members wrote.

use std::time::{SystemTime, UNIX_EPOCH};

use seafoam::unstable::is_unsafe;

/// Escapes the characters of a text that [are unsafe](is_unsafe).
pub fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for each in text.chars() {
        if is_unsafe(each) {
            shown.extend(each.escape_default());
        } else {
            shown.push(each);
        }
    }
    shown
}

/// Returns a payload as its text if it is UTF-8, and otherwise in base64.
pub fn printable_payload(text: Option<&str>, base64: &str) -> String {
    text.map_or_else(|| format!("{} (base64)", printable(base64)), printable)
}

/// Returns JSON as one line with the same value, in which unsafe characters are escaped.
pub fn printable_json(json: &str) -> String {
    let mut line = String::with_capacity(json.len());
    // JSON allows these three only between its tokens.
    for each in json.chars().filter(|each| !['\r', '\n', '\t'].contains(each)) {
        if is_unsafe(each) {
            line += &format!("\\u{:04x}", u32::from(each));
        } else {
            line.push(each);
        }
    }
    line
}

/// Returns the verb between a member and its status: `is` dead, `has` left.
pub fn verb_of(status: &str) -> &'static str {
    if status == "left" { "has" } else { "is" }
}

/// Returns a duration in its largest unit: `0.4 s`, `12 s`, `5 min`, `3 h`, `2 d`.
pub fn span(millis: u64) -> String {
    let seconds = millis / 1000;
    match seconds {
        0..10 => format!("{seconds}.{} s", millis % 1000 / 100),
        10..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        7200..172_800 => format!("{} h", seconds / 3600),
        _ => format!("{} d", seconds / 86_400),
    }
}

/// Returns the time of day in UTC: `14:03:22Z`.
pub fn time_of_day() -> String {
    let seconds = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let (hour, minute, second) = (seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
    format!("{hour:02}:{minute:02}:{second:02}Z")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_cannot_control_the_terminal() {
        assert_eq!(printable("a\x1b[2Jb\n\u{9b}\u{202e}ü"), "a\\u{1b}[2Jb\\n\\u{9b}\\u{202e}ü");
    }

    #[test]
    fn no_mark_of_direction_is_printed() {
        let marks = "\u{7f}\u{85}\u{61c}\u{200e}\u{200f}\u{2028}\u{2029}\u{202a}\u{2066}\u{2069}";
        assert!(printable(marks).is_ascii());
        let line = printable_json(&format!("[\r\n\t\"{marks}\"]"));
        assert!(line.bytes().all(|byte| byte.is_ascii_graphic()), "{line}");
        assert_eq!(serde_json::from_str::<[String; 1]>(&line).expect("JSON"), [marks]);
    }

    #[test]
    fn durations_have_one_unit() {
        let shown = [0, 450, 9_999, 10_000, 119_000, 120_000, 7_199_999, 7_200_000, 172_800_000];
        let expected =
            ["0.0 s", "0.4 s", "9.9 s", "10 s", "119 s", "2 min", "119 min", "2 h", "2 d"];
        assert_eq!(shown.map(span), expected);
    }
}
