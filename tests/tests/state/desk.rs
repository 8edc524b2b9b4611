//! Proposed requests, answers and payments.
