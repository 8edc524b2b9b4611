//! Sets up manual use of a development cluster's pages: accounts, sample content and the manual.

use crate::{
    cluster::DevCluster,
    entrance::Entrance,
    fixtures,
    prepare::{self, DevFile},
};
use anyhow::{Context, Result};
use okno_client::{Client, OnBehalf, v1 as proto};
use okno_text::Language;
use proto::AccountKind;

/// The password of all demo accounts. A development cluster listens only on the loopback address.
pub const PASSWORD: &str = "okno-okno-okno";

/// Makes the nodes serve the site that `make manual` builds beside the programs' folder, unless a package has
/// installed them.
pub fn configure_manual(file: &DevFile) -> Result<()> {
    let program = std::env::current_exe().context("finding this program's own file")?;
    let Some(folder) = program.parent().filter(|folder| !folder.starts_with("/usr")) else { return Ok(()) };
    let site = folder.with_file_name("manual").display().to_string();
    file.nodes.iter().try_for_each(|node| prepare::set(node, "web", "manual", &site))
}

/// Creates the accounts and sample content, and returns the address of the start page.
pub async fn open(cluster: &DevCluster, l: Language) -> Result<String> {
    let admin = cluster.client("admin", "dev")?.into_client();
    let pages = cluster.client("web", "pages")?.into_client();
    let home = cluster.file.nodes.first().context("no nodes")?.pages.clone();
    // A change of the first password takes three more hashes, so the new officers have yet to make it.
    let newcomers = Vec::from_iter((fixtures::VETERANS..fixtures::WRITERS).map(fixtures::writer_officer));
    for person in fixtures::people() {
        let id = &person.person_id;
        let created = match newcomers.contains(id) {
            true => put_account(&admin, AccountKind::Operator, id, PASSWORD).await,
            false => create_account(&admin, &pages, id).await,
        };
        created.with_context(|| format!("opening the account of {id}"))?;
    }
    crate::samples::fill(&admin).await.context("putting in examples of registers and guides")?;
    Entrance { admin, pages, home, l }.serve().await
}

/// Returns the session of a person, or the key of a device.
pub async fn sign_in(pages: &Client, kind: AccountKind, id: &str, password: &str) -> Result<String> {
    let secret = [uuid::Uuid::new_v4(), uuid::Uuid::new_v4()].map(|half| half.simple().to_string()).concat();
    let (kind, id, password) = (kind.into(), id.to_owned(), password.to_owned());
    Ok(pages
        .call(proto::SignInRequest { kind, id, password, secret, ..Default::default() })
        .await?
        .response
        .session)
}

pub async fn put_account(admin: &Client, kind: AccountKind, id: &str, password: &str) -> Result<()> {
    let request = proto::PutAccountRequest {
        kind: kind.into(),
        id: id.to_owned(),
        password: password.to_owned(),
        ..Default::default()
    };
    admin.call(request).await?;
    Ok(())
}

/// Creates a person's account, and replaces the initial password that the administrator set with `PASSWORD`.
async fn create_account(admin: &Client, pages: &Client, id: &str) -> Result<()> {
    let first = uuid::Uuid::new_v4().simple().to_string();
    put_account(admin, AccountKind::Operator, id, &first).await?;
    let session = sign_in(pages, AccountKind::Operator, id, &first).await?;
    let own = pages.on_behalf(OnBehalf { session, ..OnBehalf::default() });
    let change = proto::SetPasswordRequest {
        old_password: first,
        new_password: PASSWORD.to_owned(),
        ..Default::default()
    };
    own.call(change).await?;
    own.call(proto::SignOutRequest::default()).await?;
    Ok(())
}
