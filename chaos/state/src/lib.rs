//! An emulator of SMEV 3, GIS GMP and ESIA, for tests.
