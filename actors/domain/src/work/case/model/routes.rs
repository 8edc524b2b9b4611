//! The transition table: which steps each state allows on each route.

use crate::{
    case::{Case, State, StepKind},
    catalogue::{Dated, Route},
    level,
};

/// Returns the states that a step can lead to from `from`, the usual one first, or an empty slice if the route
/// does not allow the step.
///
/// Two transitions depend on the case. The last interagency answer leads back to `accepted`, while an earlier
/// one leaves the state unchanged. A resumed case returns to its previous state, or to `accepted` if its last
/// answer arrived during the suspension.
pub const fn leads_to(route: Route, from: State, step: StepKind) -> &'static [State] {
    use Route as R;
    use State as S;
    use StepKind as K;
    let to_authority = matches!(route, R::Authority | R::IssuedByAuthority | R::Centre);
    match (route, from, step) {
        (R::ResultOnly, S::Draft, K::RegisterResult) => &[S::ReadyForIssue],
        (R::ResultOnly, S::Draft, K::Accept) => &[],
        (R::OnTheSpot, S::Draft, K::CompleteOnTheSpot) => &[S::Issued],
        (_, S::Draft, K::Accept) => &[S::Accepted],
        (_, S::Draft, K::RefuseAcceptance) => &[S::Withdrawn],
        (_, S::Draft | S::Accepted | S::Interagency | S::AtAuthority | S::Suspended, K::Withdraw) => {
            &[S::Withdrawn]
        }
        (_, S::Accepted | S::Interagency, K::RequestInteragency) => &[S::Interagency],
        (_, S::Interagency, K::InteragencyAnswered) => &[S::Accepted, S::Interagency],
        (_, S::Accepted | S::Interagency | S::AtAuthority, K::Suspend) => &[S::Suspended],
        (_, S::Accepted, K::SendToAuthority) if to_authority => &[S::AtAuthority],
        (R::Authority | R::IssuedByAuthority, S::AtAuthority, K::ReturnForCorrection) => &[S::Accepted],
        (R::Centre | R::OnTheSpot | R::Automatic, S::Accepted, K::ReceiveResult)
        | (_, S::AtAuthority, K::ReceiveResult) => &[S::ResultReceived],
        // A suspended case may be refused without being resumed first.
        (R::Centre | R::OnTheSpot | R::Automatic, S::Accepted, K::ReceiveRefusal)
        | (_, S::AtAuthority | S::Suspended, K::ReceiveRefusal) => &[S::Refused],
        (_, S::Suspended, K::InteragencyAnswered) => &[S::Suspended],
        (_, S::Suspended, K::Resume) if to_authority => &[S::AtAuthority, S::Accepted, S::Interagency],
        (_, S::Suspended, K::Resume) => &[S::Accepted, S::Interagency],
        (R::IssuedByAuthority, S::ResultReceived | S::Refused, K::Issue) => &[S::Issued],
        (R::IssuedByAuthority, S::ResultReceived | S::Refused, K::MakeReady) => &[],
        (_, S::ResultReceived | S::Refused, K::MakeReady) => &[S::ReadyForIssue],
        // The applicant may collect an unclaimed result after all.
        (_, S::ReadyForIssue | S::Unclaimed, K::Issue) => &[S::Issued],
        (_, S::ReadyForIssue, K::HandOut) => &[S::ReadyForIssue],
        (_, S::Unclaimed, K::HandOut) => &[S::Unclaimed],
        (_, S::ReadyForIssue, K::MarkUnclaimed) => &[S::Unclaimed],
        (_, S::Issued | S::Withdrawn | S::Unclaimed, K::Archive) => &[S::Archived],
        _ => &[],
    }
}

/// Returns true if the route allows the step only for the sake of released clients, which send every case to an
/// authority. Such a step gets a warning and is never offered.
pub const fn is_tolerated(route: Route, step: StepKind) -> bool {
    matches!((route, step), (Route::Centre, StepKind::SendToAuthority))
}

/// Returns true if the centre decides the cases of this route.
pub const fn centre_decides(route: Route) -> bool {
    matches!(route, Route::Centre | Route::OnTheSpot | Route::Automatic)
}

/// Returns the steps that a route offers in a state, in the order of [`StepKind::ALL`].
pub fn allowed(route: Route, from: State) -> impl Iterator<Item = StepKind> {
    let offered =
        move |step: &StepKind| !leads_to(route, from, *step).is_empty() && !is_tolerated(route, *step);
    StepKind::ALL.into_iter().filter(offered)
}

/// Returns the states that a draft can reach by the steps that its route offers.
pub fn states_of(route: Route) -> Vec<State> {
    let mut reached = vec![State::Draft];
    let mut next = 0;
    while let Some(&from) = reached.get(next) {
        // Resuming only returns to a state that was reached before.
        for step in allowed(route, from).filter(|step| *step != StepKind::Resume) {
            for to in leads_to(route, from, step) {
                if !reached.contains(to) {
                    reached.push(*to);
                }
            }
        }
        next += 1;
    }
    reached
}

/// Renders the transition table as Markdown, for the documentation.
pub fn table_markdown() -> String {
    let mut text = String::from("| From | Step | To | Routes |\n|---|---|---|---|\n");
    let states = Route::ALL.map(states_of);
    for from in State::ALL {
        for step in StepKind::ALL {
            let mut rows: Vec<(Vec<&str>, Vec<&str>)> = Vec::new();
            for (route, states) in Route::ALL.into_iter().zip(&states) {
                if !states.contains(&from) || !allowed(route, from).any(|offered| offered == step) {
                    continue;
                }
                let to = leads_to(route, from, step).iter().filter(|to| states.contains(to));
                let to: Vec<_> = to.map(|to| to.name()).collect();
                match rows.iter_mut().find(|(own, _)| *own == to) {
                    Some((_, routes)) => routes.push(route.name()),
                    None => rows.push((to, vec![route.name()])),
                }
            }
            for (to, routes) in rows {
                let routes =
                    if routes.len() == Route::ALL.len() { "all".to_owned() } else { routes.join(", ") };
                text.push_str(&format!(
                    "| {} | {} | {} | {routes} |\n",
                    from.name(),
                    step.name(),
                    to.join(" or ")
                ));
            }
        }
    }
    text
}

impl Case {
    /// Returns the case's route. A case from below feature level 9 goes through an authority.
    pub fn route(&self) -> Route {
        self.root.edition.map_or(Route::Authority, |edition| edition.route)
    }

    /// Returns the steps that the case's route offers now. A case from below feature level 9 is offered only the
    /// steps of those levels.
    pub fn next_steps(&self) -> Vec<StepKind> {
        self.steps_on(self.route())
    }

    /// Returns the route that the case will take. Unlike [`Self::route`], it follows the edition in force for a draft.
    pub fn route_ahead(&self, catalogue: Dated<'_>) -> Route {
        match self.service(catalogue) {
            Some(service) if self.state() == State::Draft && self.root.edition.is_some() => {
                service.details.route
            }
            _ => self.route(),
        }
    }

    /// Returns the steps that the case is offered on this route.
    pub fn steps_on(&self, route: Route) -> Vec<StepKind> {
        let known = |step: &StepKind| self.root.edition.is_some() || step.level() < level::SERVICES;
        allowed(route, self.state()).filter(known).filter(|step| !self.is_held_back(*step)).collect()
    }
}
