//! Handlers of `okno.v1.DrillService`, which stores the canary records of live drills (R-O2).

use crate::{
    call::{NodeRead, NodeWrite},
    failure::Result,
    rpc::Routes,
    wire::timestamp,
};
use okno_domain::{
    canary::{self, Canary},
    entity::Entity,
};
use okno_proto::v1;

pub fn routes(routes: &mut Routes) {
    routes.online().write(write_canary).unary(get_canary);
}

async fn write_canary(call: NodeWrite, message: v1::WriteCanaryRequest) -> Result<v1::WriteCanaryResponse> {
    let v1::WriteCanaryRequest { run, number, last, .. } = message;
    let command = canary::Command::Write(canary::Record { run, number, last });
    let ((), meta) = call.command_to::<Canary>(Canary::entity(), command).await?;
    Ok(v1::WriteCanaryResponse { meta })
}

async fn get_canary(call: NodeRead, message: v1::GetCanaryRequest) -> Result<v1::GetCanaryResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    let found = call.query.snapshot().and_then(|view| view.entity::<Canary>(canary::ENTITY_ID));
    let Some(read) = found.map_err(|error| call.storage_failure(error))? else {
        return Ok(v1::GetCanaryResponse { meta, ..Default::default() });
    };
    let root = read.value.root();
    Ok(v1::GetCanaryResponse {
        meta,
        run: root.run,
        spans: root.spans.into_iter().map(|(first, last)| v1::CanarySpan { first, last }).collect(),
        repeated: root.repeated,
        active_until: timestamp(root.active_until_ms),
    })
}
