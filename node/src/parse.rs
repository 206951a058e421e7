//! Converts and checks the arguments from JavaScript.

use std::time::Duration;

use seafoam::{REMEMBER_FOREVER, Result, limits};

use crate::error::refused;

/// Returns the value of an enumeration that has this word or number.
pub fn word<T: Copy + std::fmt::Display>(
    name: &str,
    text: &str,
    all: &[T],
    number: impl Fn(T) -> u8,
) -> Result<T> {
    let found = all.iter().copied().find(|value| {
        value.to_string().eq_ignore_ascii_case(text) || number(*value).to_string() == text
    });
    found.ok_or_else(|| {
        let words: Vec<_> = all.iter().map(ToString::to_string).collect();
        refused(name, text, &format!("one of {}", words.join(", ")))
    })
}

/// Converts a number that must be an integer from `low` to `high`.
pub fn whole(name: &str, value: f64, low: u32, high: u32) -> Result<u32> {
    let fits = value.fract() == 0.0 && value >= f64::from(low) && value <= f64::from(high);
    if !fits {
        let accepts = format!("a whole number from {low} to {high}");
        return Err(refused(name, &value.to_string(), &accepts));
    }
    Ok(value as u32)
}

/// Converts milliseconds. A longer time than `limits::WAIT`, such as infinity, is shortened to
/// that.
pub fn millis(name: &str, value: f64) -> Result<Duration> {
    if value.is_nan() || value < 0.0 {
        return Err(refused(name, &value.to_string(), "milliseconds from 0 up"));
    }
    Ok(Duration::try_from_secs_f64(value / 1000.0).unwrap_or(limits::WAIT).min(limits::WAIT))
}

/// Like [`millis`], for an optional argument.
pub fn optional_millis(name: &str, given: Option<f64>) -> Result<Option<Duration>> {
    given.map(|value| millis(name, value)).transpose()
}

/// Converts the option `rememberMillis`.
pub fn remember(value: f64) -> Result<Duration> {
    if value == f64::INFINITY { Ok(REMEMBER_FOREVER) } else { millis("rememberMillis", value) }
}

/// Converts the option `timeoutMillis`.
pub fn timeout(value: f64) -> Result<Duration> {
    millis("timeoutMillis", value)
}

/// Converts the weight of a member of a group. The core checks its limit.
pub fn weight(number: f64) -> Result<u8> {
    Ok(whole("weight", number, 0, u8::MAX.into())? as u8)
}
