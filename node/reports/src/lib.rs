//! Figures from the journal: facts, reports, their files, and signs of trouble.
