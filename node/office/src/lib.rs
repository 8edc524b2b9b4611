//! The program of an office's own machine.
