// Announces calls on a hall board in turn: a chime, then speech. Browsers play no sound until the user touches the page.
'use strict';
{
  const button = document.getElementById('sound');
  const audio = new AudioContext();
  /** The current calls, and the names of those announced. */
  let calls = [];
  let said = new Set();
  let speaking = false;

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

  const say = (words) => new Promise((done) => {
    // Local voices are preferred: others need the internet.
    const voices = speechSynthesis.getVoices().filter((voice) => voice.lang.startsWith('ru'));
    const voice = voices.find((own) => own.localService) || voices[0];
    if (!voice) return done();
    const speech = Object.assign(new SpeechSynthesisUtterance(words), { voice, lang: voice.lang, rate: .9 });
    // Some browsers lose the end event, which must not block the next call.
    const lost = setTimeout(() => { speechSynthesis.cancel(); done(); }, 10000);
    speech.onend = speech.onerror = () => { clearTimeout(lost); done(); };
    speechSynthesis.speak(speech);
  });

  const speak = async () => {
    button.hidden = audio.state === 'running';
    if (speaking || !button.hidden) return;
    speaking = true;
    for (let call; (call = calls.find((one) => !said.has(one.name)));) {
      said.add(call.name);
      await chime();
      await say(call.words);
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
}
