//! What the state is told without being asked.
