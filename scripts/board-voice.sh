#!/bin/sh
# Records the default voice of hall boards into node/web/assets/voice.txt. Run it after changing the announcements in
# actors/domain/src/work/queue/spoken.rs. It needs Debian's packages espeak-ng and opus-tools.
#
# eSpeak NG is licensed under the GPL. Okno neither links nor ships it, and contains only its output for these words.
set -eu
cd "$(dirname "$0")/.."

# A word is followed by "=" and its pronunciation if eSpeak NG would read it wrongly. Latin letters occur in the names of
# windows, and those that look like Russian letters are read as visitors read them.
words="талон окно
ноль один два три четыре пять шесть семь восемь девять десять
одиннадцать двенадцать тринадцать четырнадцать пятнадцать шестнадцать семнадцать восемнадцать девятнадцать
двадцать тридцать сорок=[[s'orVk]] пятьдесят шестьдесят семьдесят восемьдесят девяносто
сто двести триста четыреста пятьсот шестьсот семьсот восемьсот девятьсот
а б в г д е ё ж з и й к л м н о п р с т у ф х ц ч ш щ ъ ы ь э ю я
a=а b=в c=с d=ди e=е f=ф g=джи h=н i=ай j=джей k=к l=л m=м n=н o=о p=р q=кью r=ар s=с t=т u=ю v=ви w=дабл-ю x=х y=у z=зэт"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The pronunciations contain brackets, which the shell must not expand.
set -f
for entry in $words; do
    espeak-ng -v ru -s 135 -z -w "$work/word.wav" "${entry#*=}"
    opusenc --quiet --bitrate 16 --padding 0 --serial 1 "$work/word.wav" "$work/word.opus"
    echo "${entry%%=*} $(base64 -w 0 "$work/word.opus")"
done >"$work/voice.txt"
cp "$work/voice.txt" node/web/assets/voice.txt
