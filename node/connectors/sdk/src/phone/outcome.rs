//! Reads the dial plan's report on a call that nobody picked up: Asterisk's `DIALSTATUS`, the hang-up cause
//! (ITU-T Q.850) and the trunk's last SIP status, as in `BUSY 17 SIP 486`.

/// Why a call was not picked up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unanswered {
    /// The telephone rang, was busy or switched off, or the person declined.
    Missed,
    NoSuchNumber,
    /// The call did not reach the applicant's network.
    Trunk,
}

impl Unanswered {
    pub fn of(report: &str) -> Self {
        let mut words = report.split_whitespace();
        match (words.next(), words.next(), words.nth(1)) {
            // The dial plan of an earlier release reports nothing.
            (None, ..) => Self::Missed,
            // The trunk took the call but never said that it rings.
            (_, _, Some("100")) => Self::Trunk,
            // Asterisk gives a person's 603 Decline the same cause as a trunk's 403 Forbidden.
            (Some("BUSY" | "NOANSWER"), ..) | (_, Some("19" | "20"), _) | (_, _, Some("603")) => Self::Missed,
            (_, Some("1" | "22"), _) => Self::NoSuchNumber,
            _ => Self::Trunk,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Unanswered;

    #[test]
    fn the_reports_of_a_real_asterisk_are_classified() {
        let rows = include_str!("../../tests/phone/outcomes.txt").lines().filter(|row| !row.starts_with('#'));
        for row in rows {
            let cells: Vec<_> = row.split('|').map(str::trim).collect();
            assert_eq!(format!("{:?}", Unanswered::of(cells[1])), cells[2], "{row}");
        }
        assert_eq!(Unanswered::of(""), Unanswered::Missed);
    }
}
