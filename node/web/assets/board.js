// Announces calls on a hall board in turn: a chime, then recorded words (docs/operator/browsers.md). Browsers play no sound
// until the user touches the page.
'use strict';
{
  const button = document.getElementById('sound');
  const warning = document.getElementById('mute');
  const audio = new AudioContext();
  /** The silence between words and at a comma, in seconds. */
  const [WORD_GAP, COMMA_GAP] = [.06, .35];
  const LOAD_TIMEOUT_MS = 15000;
  /** The current calls, and the names of those announced. */
  let calls = [];
  let said = new Set();
  let speaking = false;
  let unplayable = false;

  const chime = () => new Promise((done) => {
    const tones = [[659, 0], [523, .35]].map(([pitch, after]) => {
      const tone = new OscillatorNode(audio, { frequency: pitch });
      const volume = new GainNode(audio, { gain: 0 });
      const start = audio.currentTime + after;
      volume.gain.setValueAtTime(.5, start);
      volume.gain.exponentialRampToValueAtTime(.001, start + .8);
      tone.connect(volume).connect(audio.destination);
      tone.start(start);
      tone.stop(start + .8);
      return tone;
    });
    tones[1].onended = done;
  });

  const warn = () => {
    button.hidden = audio.state === 'running';
    warning.hidden = button.hidden && !unplayable;
  };

  /** Returns the recordings of a text's words, or none if one is missing, because a part of a number is another number. */
  const load = async (text) => {
    const limit = new AbortController();
    setTimeout(() => limit.abort(), LOAD_TIMEOUT_MS);
    const recording = async ([, word, comma]) => {
      const answer = await fetch(`/board/voice/${encodeURIComponent(word)}`, { signal: limit.signal });
      if (!answer.ok) throw new Error(`there is no recording of "${word}"`);
      return { buffer: await audio.decodeAudioData(await answer.arrayBuffer()), gap: comma ? COMMA_GAP : WORD_GAP };
    };
    const words = text.toLowerCase().matchAll(/([\p{L}\p{N}]+)(,?)/gu);
    const recordings = await Promise.all([...words].map(recording)).catch((error) => console.error(text, error));
    unplayable = !recordings;
    warn();
    return recordings ?? [];
  };

  const say = (recordings) => new Promise((done) => {
    let start = audio.currentTime + WORD_GAP;
    const sources = recordings.map(({ buffer, gap }) => {
      const source = new AudioBufferSourceNode(audio, { buffer });
      source.connect(audio.destination);
      source.start(start);
      start += buffer.duration + gap;
      return source;
    });
    if (sources.length) sources.at(-1).onended = done; else done();
  });

  const speak = async () => {
    warn();
    if (speaking) return;
    speaking = true;
    for (let call; audio.state === 'running' && (call = calls.find((one) => !said.has(one.name)));) {
      said.add(call.name);
      const [recordings] = await Promise.all([load(call.words), chime()]);
      await say(recordings);
    }
    speaking = false;
  };

  addEventListener('okno', ({ detail }) => {
    calls = detail.calls;
    said = new Set(calls.map((call) => call.name).filter((name) => said.has(name)));
    speak();
  });
  audio.onstatechange = speak;
  button.onclick = () => audio.resume();
  speak();
  // A fault of the recordings is shown before the first call.
  load('талон, окно');
}
