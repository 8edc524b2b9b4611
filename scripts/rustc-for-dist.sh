#!/bin/sh
# A RUSTC_WRAPPER that adds thin link-time optimisation to the program `okno` alone. A profile can set that only for all
# programs, and would compile the shared crates again for each of a dozen. Every crate needs -Cembed-bitcode=yes.
case " $* " in
*" --crate-name okno "*) exec "$@" -Clto=thin ;;
*) exec "$@" ;;
esac
