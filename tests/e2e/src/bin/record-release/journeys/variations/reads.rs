//! Every read fails once: a request whose n-th read of the store fails must say so, or have its usual outcome.
//!
//! A change is repeated with its request id, as a client does, while the failing read moves on. What it has stored in the end must
//! be what it stores without any failure.

use crate::journeys::{
    Sent, Step,
    facts::{self, Seen},
    player::{Player, Response},
    replay,
};
use okno_e2e::http;
use regex_lite::Regex;
use std::{collections::BTreeSet, sync::LazyLock, time::Instant};
use tonic::Code;

/// The first word of this check's findings.
const NAME: &str = "reads";
/// So many reads of a request fail one by one. Later ones come from loops over lists, and are sampled.
const EACH_READ_MAX: u32 = 60;
/// What differs between two showings of one page.
static CLOCK_TIME: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\d\d:\d\d(:\d\d)?").expect("a pattern"));

#[derive(Default)]
struct Tally {
    requests: usize,
    failed_reads: usize,
    findings: BTreeSet<String>,
}

/// Replays the steps, and fails each read of every `stride`-th one in turn.
pub async fn play(player: Player<'_>, steps: &[Step], stride: usize) -> Vec<String> {
    let (mut tally, mut turn, began) = (Tally::default(), 0, Instant::now());
    let differences = replay::play(player, steps, async |player, sent| {
        turn += 1;
        if turn % stride == 0 { tally.send(player, sent).await } else { player.send(sent).await }
    })
    .await;
    println!(
        "{NAME}: {} reads failed in {} requests, {:.0?}",
        tally.failed_reads,
        tally.requests,
        began.elapsed()
    );
    let differences = differences.into_iter().map(|one| format!("{NAME} [{}] {}", one.journey, one.text));
    differences.chain(tally.findings).collect()
}

/// Orders the node to fail the `n`-th read of its calls, or none. Returns true if it has not carried out the previous order.
async fn fail_read(player: &Player<'_>, n: u32) -> bool {
    let address = player.callers.cluster().entry(1).health;
    let reply = http::post(address, &format!("/probe/fail-read/{n}"), "").await.expect("the node answers");
    reply.parse().expect("true or false")
}

/// Returns true if a response tells its caller to try again.
fn admits_failure(response: &Response) -> bool {
    match response {
        Response::Call(Ok(_)) => false,
        Response::Call(Err(status)) => {
            matches!(status.code(), Code::Internal | Code::Unavailable | Code::Aborted)
        }
        Response::Page(page) => page.status >= 500,
    }
}

/// Returns the sentences of a page that another one lacks.
fn texts_beyond(page: &Response, other: &Response) -> String {
    let words = |response: &Response| {
        Vec::from_iter(CLOCK_TIME.replace_all(&response.text(), "").split_whitespace().map(str::to_owned))
    };
    let (own, others) = (words(page), words(other));
    let start = own.iter().zip(&others).take_while(|(one, other)| one == other).count();
    let ends = own[start..].iter().rev().zip(others[start..].iter().rev());
    let end = own.len() - ends.take_while(|(one, other)| one == other).count();
    own[start..end].join(" ").chars().take(200).collect()
}

impl Tally {
    async fn send(&mut self, player: &mut Player<'_>, sent: &Sent) -> (Response, Seen) {
        self.requests += 1;
        if let Sent::Page(page) = sent {
            player.sign_in(&page.role).await;
        }
        let usual = if sent.is_change() { None } else { Some(player.attempt(sent).await) };
        let (mut n, mut repeat) = (0, sent.clone());
        loop {
            n = if n < EACH_READ_MAX { n + 1 } else { n + n / 2 };
            fail_read(player, n).await;
            let response = player.attempt(&repeat).await;
            // A client counts its attempts.
            if let Sent::Call(call) = &mut repeat
                && let Some(attempt) = call.request.pointer_mut("/meta/attempt")
            {
                *attempt = (attempt.as_u64().unwrap_or(1) + 1).into();
            }
            let has_failed = !fail_read(player, 0).await;
            self.failed_reads += usize::from(has_failed);
            match &usual {
                _ if has_failed && admits_failure(&response) => {}
                Some(usual) if has_failed => self.compare(player, sent, usual, &response),
                _ => return player.observe(sent, response).await,
            }
        }
    }

    /// Notes how the response to a request that only reads differs from the usual one.
    fn compare(&mut self, player: &Player<'_>, sent: &Sent, usual: &Response, response: &Response) {
        let mut texts =
            facts::differences(&player.seen(sent, usual).facts, &player.seen(sent, response).facts);
        if let Sent::Page(_) = sent {
            let (lost, added) = (texts_beyond(usual, response), texts_beyond(response, usual));
            texts.extend((lost != added).then(|| format!("«{lost}» -> «{added}»")));
        }
        self.findings.extend(texts.into_iter().map(|text| format!("{NAME} {sent} | {text}")));
    }
}
