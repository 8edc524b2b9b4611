//! The connectors of a walk: the one of СМЭВ, which a script can stop, and that of an archive, which the walk plays itself.

use crate::{
    catalogue::EXTRACT,
    centre::Centre,
    oracles::markers,
    walk::{Outcome, Walk},
};
use okno_client::v1;
use okno_e2e::channel;

pub const ARCHIVE: &str = "archive";

/// Returns the module with which a case of [`EXTRACT`] can ask the archive, and send its set electronically.
pub fn module() -> v1::InstallModuleRequest {
    channel::install(&format!(
        r#"format = 1
[channel]
code = "{ARCHIVE}"
title = {{ ru = "Учебный архив", en = "Trial archive" }}
connectors = ["{ARCHIVE}"]
[[process]]
service = "{EXTRACT}"
[[process.ask]]
code = "note"
title = {{ ru = "Справка", en = "Note" }}
requests = [{{ channel = "{ARCHIVE}", kind = "note" }}]
[[process.ask]]
code = "set"
title = {{ ru = "Комплект документов", en = "Set of documents" }}
requests = [{{ channel = "{ARCHIVE}", kind = "document-set" }}]
blocking = false
"#
    ))
}

impl Walk {
    /// Asks the archive about the current case's first party. No page sends such a request.
    pub async fn ask_archive(&self, centre: &Centre) -> Option<Outcome> {
        let case = self.focus().filter(|case| case.service == EXTRACT)?;
        let body = markers::surname(*markers::parties(case).first()?);
        let asked =
            centre.officer().call(channel::outbound_request(&case.case_id, "note", body.as_bytes())).await;
        Some(if asked.is_ok() { Outcome::Done } else { Outcome::Refused })
    }
}

impl Centre {
    /// Takes a step of the role `connector`, unless it does not apply.
    pub async fn connector(&mut self, verb: &str) -> Option<()> {
        match (verb, self.is_cut) {
            ("stop", false) => self.rig.kill_connector(),
            ("start", true) => self.rig.start_connector(),
            ("answer", _) => return (!self.complete(ARCHIVE).await.is_empty()).then_some(()),
            _ => return None,
        }
        self.is_cut = !self.is_cut;
        Some(())
    }

    /// Completes the messages that are due in a channel, as its connector does, and returns them.
    pub async fn complete(&self, name: &str) -> Vec<v1::Delivery> {
        let (connector, mut all) = (self.desk(&format!("connector/{name}")), Vec::new());
        loop {
            let pull = v1::PullMessagesRequest { channel: name.into(), ..channel::pull(16, 0) };
            let deliveries = connector.call(pull).await.expect("a pull").deliveries;
            if deliveries.is_empty() {
                return all;
            }
            let verdicts = deliveries.iter().map(|one| channel::complete(one, b"")).collect();
            let settle = v1::SettleMessagesRequest { channel: name.into(), ..channel::settle(verdicts) };
            connector.call(settle).await.expect("the verdicts");
            all.extend(deliveries);
        }
    }
}
