//! An officer asks the state, and prints a payment document.
