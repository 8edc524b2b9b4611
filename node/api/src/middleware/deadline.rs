//! Reads a call's deadline.

use http::HeaderMap;
use std::time::Duration;

/// Longer deadlines are capped at this value, which also bounds how long a call holds memory.
const DEADLINE_MAX: Duration = Duration::from_secs(600);
/// The bounds of the time reserved for the response to reach the caller, which is normally a tenth of the
/// caller's timeout. A caller whose timer fires first considers the node lost, and never learns the reason.
const RESPONSE_MARGIN_MIN: Duration = Duration::from_millis(3);
const RESPONSE_MARGIN_MAX: Duration = Duration::from_millis(500);

/// Returns the caller's `grpc-timeout`, or `default` if it is absent or malformed, clamped to the supported
/// range.
pub fn deadline_of(headers: &HeaderMap, default: Duration) -> Duration {
    let parsed = headers.get("grpc-timeout").and_then(|value| value.to_str().ok()).and_then(|text| {
        let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
        if digits.is_empty() || digits.len() > 8 {
            return None;
        }
        let amount: u64 = digits.parse().ok()?;
        Some(match unit {
            "H" => Duration::from_secs(amount.saturating_mul(3_600)),
            "M" => Duration::from_secs(amount.saturating_mul(60)),
            "S" => Duration::from_secs(amount),
            "m" => Duration::from_millis(amount),
            "u" => Duration::from_micros(amount),
            "n" => Duration::from_nanos(amount),
            _ => return None,
        })
    });
    parsed.unwrap_or(default).clamp(RESPONSE_MARGIN_MIN * 2, DEADLINE_MAX)
}

/// Returns the part of the caller's timeout that is reserved for the response to reach the caller.
pub(super) fn response_margin(given: Duration) -> Duration {
    (given / 10).clamp(RESPONSE_MARGIN_MIN, RESPONSE_MARGIN_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;

    #[test]
    fn deadlines_are_read_and_bounded() {
        let default = Duration::from_secs(15);
        let check = |text: Option<&str>, expected: Duration| {
            let mut headers = HeaderMap::new();
            if let Some(text) = text {
                headers.insert("grpc-timeout", HeaderValue::from_str(text).expect("ascii"));
            }
            assert_eq!(deadline_of(&headers, default), expected, "{text:?}");
        };
        check(None, default);
        check(Some("250m"), Duration::from_millis(250));
        check(Some("2S"), Duration::from_secs(2));
        check(Some("1H"), DEADLINE_MAX);
        check(Some("99999999H"), DEADLINE_MAX);
        check(Some("1n"), RESPONSE_MARGIN_MIN * 2);
        check(Some("123456789S"), default);
        check(Some("S"), default);
        check(Some(""), default);
        check(Some("5x"), default);
        for (given, left) in [(6, 3), (250, 25), (3_000, 300), (600_000, 500)] {
            assert_eq!(
                response_margin(Duration::from_millis(given)),
                Duration::from_millis(left),
                "{given} ms"
            );
        }
    }
}
