//! The people who work on an office's cases, and who of them is absent.

use crate::{prelude::*, screens::names::Names};

#[derive(Default)]
pub struct Team {
    /// The officers and heads, by name.
    pub people: Vec<v1::OfficePerson>,
    /// The current and planned absences, earliest first.
    absences: Vec<v1::Absence>,
}

impl Team {
    pub async fn load(signed: &SignedIn, office: &str) -> PageResult<Self> {
        let people = async {
            PageResult::Ok(every!(signed.call, ListPeopleRequest { office: office.to_owned() }, people))
        };
        let (mut people, absences): (Vec<v1::OfficePerson>, _) =
            tokio::try_join!(people, absences(signed, office))?;
        people.retain(|person| is_among(&person.role, CLERKS));
        people.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(Self { people, absences })
    }

    pub fn names(&self) -> Names {
        self.people.iter().map(|person| (person.person_id.clone(), person.name.clone())).collect()
    }

    /// Returns today's absences in which `id` is the substitute.
    pub fn covered_by<'a>(&'a self, id: &'a str) -> impl Iterator<Item = &'a v1::Absence> {
        self.absences.iter().filter(move |absence| absence.current && absence.substitute == id)
    }

    /// Returns `id` and the absent people whose work falls to that person today.
    pub fn duties_of(&self, id: &str) -> Vec<String> {
        self.covered_by(id).map(|absence| absence.person_id.clone()).chain([id.to_owned()]).collect()
    }

    pub fn has_absent(&self) -> bool {
        self.absences.iter().any(|absence| absence.current)
    }

    /// Describes a person's current or next absence.
    pub fn absence(&self, l: Language, id: &str) -> Option<String> {
        let absence = self.absences.iter().find(|absence| absence.person_id == id)?;
        let (first, last) = (time::day(&absence.first_day), time::day(&absence.last_day));
        let until = l.t("отсутствует по", "absent until");
        Some(match (absence.current, absence.substitute_name.as_str()) {
            (false, _) => format!("{} {first}–{last}", l.t("будет отсутствовать", "will be absent")),
            (true, "") => format!("{until} {last}"),
            (true, substitute) => format!("{until} {last}, {} {substitute}", l.t("замещает", "covered by")),
        })
    }

    /// Renders the people as options of a drop-down list, each with their absence.
    pub fn options(&self, l: Language) -> Html {
        html! { @for person in &self.people {
            option value=(person.person_id) {
                (person.name) @if let Some(absence) = self.absence(l, &person.person_id) { " (" (absence) ")" }
            }
        } }
    }
}

async fn absences(signed: &SignedIn, office: &str) -> PageResult<Vec<v1::Absence>> {
    let Some(own) = signed.me.works_in.iter().find(|own| own.code == office && signed.has_editions()) else {
        return Ok(Vec::new());
    };
    let today = time::today(own.utc_offset_minutes).to_string();
    let mut absences =
        signed.call(v1::ListAbsencesRequest { read: None, office: office.to_owned() }).await?.absences;
    absences.retain(|absence| absence.last_day >= today);
    absences.sort_by(|one, other| one.first_day.cmp(&other.first_day));
    Ok(absences)
}
