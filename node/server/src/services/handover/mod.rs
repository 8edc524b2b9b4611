//! `okno.v1.HandoverService`: transfer registers (`registers`, printed by `sheet`), and sets and the inbox (`sets`).

mod registers;
mod sets;
mod sheet;

use super::backend::Backend;
use okno_proto::v1::{self, handover_service_server::HandoverService};
use std::sync::Arc;
use tonic::{Request, Response, Status};

pub struct Handovers(pub Arc<Backend>);

/// Every method is one function of the two modules.
macro_rules! methods {
    ($($method:ident($Request:ident) -> $Response:ident = $handler:path;)+) => {
        #[tonic::async_trait]
        impl HandoverService for Handovers {
            $(async fn $method(&self, request: Request<v1::$Request>) -> Result<Response<v1::$Response>, Status> {
                self.0.handle(request, $handler).await
            })+
        }
    };
}

methods! {
    list_ready_cases(ListReadyCasesRequest) -> ListReadyCasesResponse = sets::ready;
    open_transfer(OpenTransferRequest) -> OpenTransferResponse = registers::open;
    add_to_transfer(AddToTransferRequest) -> AddToTransferResponse = registers::add;
    remove_from_transfer(RemoveFromTransferRequest) -> RemoveFromTransferResponse = registers::remove;
    print_transfer(PrintTransferRequest) -> PrintTransferResponse = registers::print;
    hand_over_transfer(HandOverTransferRequest) -> HandOverTransferResponse = registers::hand_over;
    attach_transfer_scan(AttachTransferScanRequest) -> AttachTransferScanResponse = registers::attach;
    check_off_case(CheckOffCaseRequest) -> CheckOffCaseResponse = registers::check_off;
    cancel_transfer(CancelTransferRequest) -> CancelTransferResponse = registers::cancel;
    get_transfer(GetTransferRequest) -> GetTransferResponse = registers::get;
    list_transfers(ListTransfersRequest) -> ListTransfersResponse = registers::list;
    get_document_set(GetDocumentSetRequest) -> GetDocumentSetResponse = sets::get;
    send_document_set(SendDocumentSetRequest) -> SendDocumentSetResponse = sets::send;
    list_inbox(ListInboxRequest) -> ListInboxResponse = sets::inbox;
    review_application(ReviewApplicationRequest) -> ReviewApplicationResponse = sets::review;
}
