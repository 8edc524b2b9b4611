//! The callers of the access table, and one object of each kind in their own office and in a foreign one.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, accounts,
    channel::{self, CHANNEL, Policy},
    cluster::{Cluster, Pair},
    desk::{self, Desk},
    eventually, office,
    people::{self, BUSY_OFFICE, QUIET_OFFICE},
    pki::{self, Leaf},
};
use proto::advance_case_request::Step;
use std::io::Cursor;

/// A text that occurs only in the foreign office's cases, files, drafts and complaints.
pub const FOREIGN_PERSON: &str = "Чужестранцев";
/// A text that occurs only in the foreign office's tickets, consultations and bookings.
pub const FOREIGN_VISITOR: &str = "Чужеземцев";
pub const REGISTER: &str = "permits";
pub const DRAFT: &str = "draft";
pub const AUTHORITY: &str = "rosreestr";

/// What a caller may learn about the foreign office.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// It learns nothing, and changes nothing there.
    OwnOffice,
    /// It learns nothing about people, but may serve visitors anywhere.
    OwnObjects,
    /// It sees the queue, but no case.
    Queues,
    Region,
}

/// The columns of the table: the heading, the certificate's identity, and its reach.
pub const CALLERS: [(&str, &str, Reach); 24] = [
    ("ofcr", "operator/lipova", Reach::OwnOffice),
    ("head", "operator/sosnin", Reach::OwnOffice),
    ("admr", "operator/administrator", Reach::Queues),
    ("audr", "operator/auditor", Reach::Region),
    ("edit", "operator/editor", Reach::OwnOffice),
    ("secu", "operator/security", Reach::OwnOffice),
    ("dirc", "operator/director", Reach::Region),
    ("cour", "operator/courier", Reach::OwnOffice),
    ("call", "operator/call-operator", Reach::Region),
    ("auth", "operator/authority", Reach::OwnObjects),
    ("clsd", "operator/closed", Reach::OwnOffice),
    ("gone", "operator/removed", Reach::OwnOffice),
    ("work", "workstation/ws-tikhaya-1", Reach::OwnOffice),
    ("kios", "kiosk/hall-tikhaya", Reach::OwnOffice),
    ("bord", "board/board-tikhaya", Reach::OwnOffice),
    ("conn", "connector/egrn-1", Reach::OwnObjects),
    ("port", "portal/region", Reach::OwnObjects),
    ("tele", "telephone/centre", Reach::OwnObjects),
    ("part", "partner/bank", Reach::OwnOffice),
    ("web", "web/pages", Reach::OwnObjects),
    ("offi", "office/tikhaya", Reach::OwnOffice),
    ("peer", "peer/9", Reach::OwnOffice),
    ("AUDI", "auditor/revizor", Reach::Region),
    ("ADMI", "admin/dev", Reach::Region),
];

/// The objects of one office.
pub struct Objects {
    pub office: &'static str,
    pub officer: String,
    pub workstation: &'static str,
    pub case: proto::Case,
    /// The receipt code that a caller presents. Callers know only the own case's, and try it on the foreign one.
    pub code: String,
    pub file: String,
    pub sheet: String,
    pub ticket: proto::TicketRef,
    pub booking: proto::BookingRef,
    pub slot: jiff::Timestamp,
    pub complaint: String,
    pub transfer: String,
    pub entry: u64,
}

pub fn certificate(cluster: &Cluster, identity: &str) -> Pair {
    let uri = format!("okno://{}/{identity}", cluster.file.cluster);
    let stem = format!("table-{}", identity.replace('/', "-"));
    cluster.authority("clients").issue(cluster.scratch(), &stem, &Leaf::client(&uri, pki::fresh_serial()))
}

pub fn png(shade: u8) -> Vec<u8> {
    let mut bytes = Cursor::new(Vec::new());
    let page = image::GrayImage::from_pixel(200, 280, image::Luma([shade]));
    page.write_to(&mut bytes, image::ImageFormat::Png).unwrap();
    bytes.into_inner()
}

/// Adds the staff, the channel with a parked message, and the register, which belong to no office.
async fn prepare_region(cluster: &Cluster) {
    let admin = cluster.admin();
    let roles = [
        "administrator",
        "auditor",
        "editor",
        "security",
        "director",
        "courier",
        "call-operator",
        "authority",
    ]
    .map(|role| (role, role));
    for (id, role) in roles.into_iter().chain([("closed", "head"), ("removed", "head"), ("spare", "officer")])
    {
        // Everybody is assigned to the own office, so that an office alone is shown to give no right.
        let person = proto::OfficePerson {
            person_id: id.into(),
            name: "Примеров Пример".into(),
            role: role.into(),
            offices: vec![QUIET_OFFICE.into()],
            position: (role == "authority")
                .then(|| proto::StaffPosition { authority: AUTHORITY.into(), ..Default::default() }),
        };
        admin.call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    }
    accounts::put(cluster, proto::AccountKind::Operator, "closed", "первый пароль").await;
    admin.call(proto::CloseAccountRequest { id: "closed".into(), ..Default::default() }).await.unwrap();
    admin.call(proto::RemovePersonRequest { meta: None, person_id: "removed".into() }).await.unwrap();
    let window = proto::Window {
        office: BUSY_OFFICE.into(),
        number: "1".into(),
        workstation: "ws-rechnaya-1".into(),
        ..Default::default()
    };
    admin.call(proto::PutWindowRequest { meta: None, window: Some(window) }).await.unwrap();
    admin.call(channel::install(&channel::module(&Policy::default()))).await.unwrap();
    let letter = proto::NewLetter {
        outside_id: "A".into(),
        kind: "notice".into(),
        body: "без адреса".as_bytes().to_vec().into(),
        ..Default::default()
    };
    let bring = proto::BringLettersRequest { channel: CHANNEL.into(), letters: vec![letter], meta: None };
    channel::connector(cluster, "egrn-1").call(bring).await.unwrap();
    let column = proto::RegisterColumn {
        code: "holder".into(),
        name: "Кому".into(),
        kind: proto::ColumnKind::Text.into(),
        ..Default::default()
    };
    let register = proto::Register {
        code: REGISTER.into(),
        name: "Разрешения".into(),
        columns: vec![column],
        ..Default::default()
    };
    admin.call(proto::PutRegisterRequest { meta: None, register: Some(register) }).await.unwrap();
}

async fn accepted_case(opener: &Desk, officer: &Desk, code: &str, name: &str, n: u32) -> proto::Case {
    let mut person = people::person(n);
    person.name.as_mut().unwrap().last_name = name.into();
    let applicant =
        proto::Applicant { kind: Some(proto::applicant::Kind::Person(person)), ..Default::default() };
    let open = proto::OpenCaseRequest { applicants: vec![applicant], ..desk::open(code, n) };
    let case = opener.call(open).await.unwrap().case_id;
    for kind in ["application", "passport", "title"] {
        opener
            .call(proto::AddDocumentRequest { kind: kind.into(), ..desk::document(&case, name) })
            .await
            .unwrap();
    }
    officer.step(&case, Step::Accept(proto::AcceptStep::default())).await.unwrap();
    office::receipt(officer, &case, std::time::Duration::ZERO).await.unwrap().case
}

/// Books a slot on the first working day that is at least two days ahead.
async fn booking(desk: &Desk, office: &str, today: &str, reference: &str) -> proto::Booking {
    let mut day: jiff::civil::Date = today.parse().unwrap();
    day = day.tomorrow().unwrap();
    for _ in 0..20 {
        day = day.tomorrow().unwrap();
        let (office, service) = (office.to_owned(), people::SERVICE.to_owned());
        let list = proto::ListSlotsRequest {
            read: None,
            office: office.clone(),
            service: service.clone(),
            day: day.to_string(),
        };
        let Some(slot) = desk.call(list).await.unwrap().slots.pop() else { continue };
        let book = proto::BookSlotRequest {
            office,
            service,
            purpose: proto::VisitPurpose::Apply.into(),
            slot: Some(slot),
            reference: reference.into(),
            ..Default::default()
        };
        return desk.call(book).await.unwrap().booking.unwrap();
    }
    panic!("{office} has no free slot");
}

/// Creates an office's objects. `opener` opens the case and makes the booking.
async fn objects(cluster: &Cluster, opener: &Desk, office: &'static str) -> Objects {
    let (officer_id, workstation, name, visitor, n) = match office {
        QUIET_OFFICE => (people::OFFICER.to_owned(), "ws-tikhaya-1", "Здешнев", "Местный", 1),
        _ => (people::writer(0), "ws-rechnaya-1", FOREIGN_PERSON, FOREIGN_VISITOR, 2),
    };
    let officer = cluster.desk("operator", &officer_id);
    let case = accepted_case(opener, &officer, office, name, u32::from(n)).await;
    let case_id = || case.case_id.clone();

    let file_name = format!("{name}.png");
    let file = officer.client.upload_file(office, &file_name, &png(n)).await.unwrap().id;
    let files = vec![proto::NamedFile { id: file.clone(), name: file_name }];
    officer.call(proto::AddScanRequest { meta: None, case_id: case_id(), document: 1, files }).await.unwrap();
    let print =
        proto::PrintCaseFormRequest { case_id: case_id(), form: "consent".into(), ..Default::default() };
    let print = eventually("the sheet is kept", PATIENCE, async || {
        let made = officer.call(print.clone()).await.map_err(|error| error.to_string())?;
        made.print.ok_or(made.not_kept)
    })
    .await;
    let text = name.as_bytes().to_vec().into();
    let draft =
        proto::PutDraftRequest { office: office.into(), name: DRAFT.into(), text, ..Default::default() };
    officer.call(draft).await.unwrap();

    let ticket = desk::reference(&officer.take_ticket(office, people::SERVICE).await.unwrap());
    let note = proto::SetTicketNoteRequest {
        meta: None,
        office: office.into(),
        ticket: Some(ticket.clone()),
        note: visitor.into(),
    };
    officer.call(note).await.unwrap();
    let consultation = proto::RecordConsultationRequest {
        office: office.into(),
        window: "1".into(),
        service: people::SERVICE.into(),
        note: visitor.into(),
        ..Default::default()
    };
    officer.call(consultation).await.unwrap();
    let booking = booking(opener, office, &ticket.day, visitor).await;

    let complaint = proto::RecordComplaintRequest {
        office: office.into(),
        complainant: name.into(),
        ground: proto::ComplaintGround::Other.into(),
        text: "Долго".into(),
        ..Default::default()
    };
    let transfer = proto::OpenTransferRequest {
        meta: None,
        office: office.into(),
        authority: AUTHORITY.into(),
        purpose: proto::TransferPurpose::Sets.into(),
        to_office: String::new(),
    };
    let entry = proto::AddRegisterEntryRequest {
        meta: None,
        register: REGISTER.into(),
        office: office.into(),
        // An entry that was made by hand is open to all staff.
        values: [("holder".to_owned(), "Примеров".to_owned())].into(),
    };
    Objects {
        office,
        officer: officer_id,
        workstation,
        code: case.receipt_code.clone(),
        file,
        sheet: print.file.unwrap().id,
        ticket,
        slot: jiff::Timestamp::from_second(booking.slot.unwrap().seconds).unwrap(),
        booking: booking.booking.unwrap(),
        complaint: officer.call(complaint).await.unwrap().complaint_id,
        transfer: officer.call(transfer).await.unwrap().transfer.unwrap().transfer_id,
        entry: officer.call(entry).await.unwrap().number,
        case,
    }
}

/// Returns the own and the foreign objects. The own case is also the portal's, which opened it, and the
/// connector's, on whose channel it has a request.
pub async fn create(cluster: &Cluster) -> [Objects; 2] {
    prepare_region(cluster).await;
    let own = objects(cluster, &cluster.desk("portal", "region"), QUIET_OFFICE).await;
    let request = channel::outbound_request(&own.case.case_id, "side", b"request");
    cluster.officer().call(request).await.unwrap();
    let foreign = objects(cluster, &cluster.desk("operator", &people::writer(0)), BUSY_OFFICE).await;
    let code = own.code.clone();
    [own, Objects { code, ..foreign }]
}
