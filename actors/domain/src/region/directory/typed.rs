//! Looks up offices, windows and people regardless of the case and alphabet in which they were typed, and
//! normalises the commands that refer to them.

use super::{Command, Directory, Office, Person, Window, zone};
use crate::{entity::Refusal, typed::place_key};

impl Directory {
    /// Returns the office with this code, or else the only one whose code differs just in case or alphabet.
    pub fn office_typed(&self, code: &str) -> Option<&Office> {
        self.office(code).or_else(|| only(self.offices(), |office| &office.code, code))
    }

    /// Returns the office's window with this number, or else the only one that differs just in case or
    /// alphabet.
    pub fn window_typed(&self, office: &str, number: &str) -> Option<&Window> {
        let alike = || only(self.windows(office), |window| &window.number, number);
        self.window(office, number).or_else(alike)
    }

    /// Returns the person with this id, or else the only one whose id differs just in case or alphabet.
    pub fn person_typed(&self, id: &str) -> Option<&Person> {
        self.person(id).or_else(|| only(self.people(), |person| &person.id, id))
    }

    /// Normalises a command: replaces typed codes with the directory's own, and derives an office's offset
    /// from its time zone. A node does this before forwarding the command, because the leader may run an
    /// older binary.
    pub fn normalised(&self, mut command: Command, now_ms: i64) -> Result<Command, Refusal> {
        let office = |code: &mut String| {
            if let Some(known) = self.office_typed(code) {
                code.clone_from(&known.code);
            }
        };
        let window = |code: &mut String, number: &mut String| {
            office(code);
            if let Some(known) = self.window_typed(code, number) {
                number.clone_from(&known.number);
            }
        };
        let person = |id: &mut String| {
            if let Some(known) = self.person_typed(id) {
                id.clone_from(&known.id);
            }
        };
        match &mut command {
            // The code is stored as given. One that only looks like another office's creates a new office.
            Command::PutOffice(put) => *put = zone::resolve(put, self.office(&put.code), now_ms)?,
            Command::PutWindow(put) => window(&mut put.office, &mut put.number),
            Command::PutPerson(put) => put.offices.iter_mut().for_each(office),
            Command::PutQueueSettings(put) | Command::PutTimetable { settings: put, .. } => {
                office(&mut put.office)
            }
            Command::RemoveOffice { code } => office(code),
            Command::CloseOffice { code, successor } => [code, successor].into_iter().for_each(office),
            Command::RemoveWindow { office, number } => window(office, number),
            Command::RemovePerson { id } | Command::RemoveAbsence { person: id, .. } => person(id),
            Command::PutAbsence { person: id, absence } => {
                person(id);
                if !absence.substitute.is_empty() {
                    person(&mut absence.substitute);
                }
            }
            Command::PutGrant(grant) => {
                let mut offices = Vec::from_iter(std::mem::take(&mut grant.offices));
                offices.iter_mut().for_each(office);
                grant.offices.extend(offices);
            }
            Command::CasesUpToDate { .. }
            | Command::CreateKey(_)
            | Command::Resting { .. }
            | Command::RevokeGrant { .. }
            | Command::PutRetention { .. }
            | Command::PutPrivacySettings(_)
            | Command::SetMode { .. } => {}
        }
        Ok(command)
    }
}

/// Returns the entry whose name matches `typed` apart from case and alphabet, if there is exactly one.
fn only<'a, T>(all: impl Iterator<Item = &'a T>, name: fn(&T) -> &str, typed: &str) -> Option<&'a T> {
    let key = place_key(typed);
    let mut alike = all.filter(|one| place_key(name(one)) == key);
    let first = alike.next();
    first.filter(|_| alike.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::{super::Event, *};
    use crate::entity::{Entity, EventMeta, Origin, Principal};
    use std::sync::Arc;

    fn directory(offices: &[&str], windows: &[&str]) -> Directory {
        let mut directory = Directory::default();
        let principal = Principal { kind: "admin".into(), id: "root".into() };
        let meta = EventMeta { time_ms: 0, origin: Origin { principal, workstation: String::new() } };
        let mut put = |event| directory.evolve(&event, &meta);
        for code in offices {
            let office = Office { code: (*code).to_owned(), ..Office::default() };
            put(Event::OfficePut(Arc::new(office)));
        }
        for number in windows {
            let window =
                Window { office: offices[0].to_owned(), number: (*number).to_owned(), ..Window::default() };
            put(Event::WindowPut(Arc::new(window)));
        }
        directory
    }

    #[test]
    fn place_lookup_tolerates_spelling_unless_ambiguous() {
        let region = directory(&["c1", "north", "North"], &["5", "12А", "12а", "7Б"]);
        let office = |typed: &str| region.office_typed(typed).map(|office| office.code.as_str());
        assert_eq!([office("c1"), office("C1"), office("с1")], [Some("c1"); 3]);
        assert_eq!([office("North"), office("NORTH"), office("c2")], [Some("North"), None, None]);
        let window = |typed: &str| region.window_typed("c1", typed).map(|window| window.number.as_str());
        assert_eq!([window("7б"), window("12А"), window("12A")], [Some("7Б"), Some("12А"), None]);
    }

    #[test]
    fn commands_name_places_as_the_directory_does() {
        let region = directory(&["c1"], &["12А"]);
        let put = |number: &str| {
            let window = Window { office: "C1".into(), number: number.into(), ..Window::default() };
            match region.normalised(Command::PutWindow(window), 0) {
                Ok(Command::PutWindow(window)) => (window.office, window.number),
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(put("12a"), ("c1".to_owned(), "12А".to_owned()));
        assert_eq!(put("13a"), ("c1".to_owned(), "13a".to_owned()), "a new one keeps its name");
    }
}
