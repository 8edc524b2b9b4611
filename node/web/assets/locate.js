// `data-locate`: a button that sends its form with the phone's position. The position travels only in that request's body.

if (navigator.geolocation && isSecureContext) document.documentElement.toggleAttribute('data-locates', true);

document.addEventListener('click', (event) => {
  const button = event.target.closest('[data-locate]');
  if (!button) return;
  const { form } = button;
  const found = ({ coords }) => {
    // Three decimals are about a hundred metres, which is enough to choose an office.
    form.elements.position.value = `${coords.latitude.toFixed(3)}, ${coords.longitude.toFixed(3)}`;
    send(form).finally(() => { form.elements.position.value = ''; });
  };
  const failed = () => { $('[role=status]', form).textContent = button.dataset.locate; };
  navigator.geolocation.getCurrentPosition(found, failed, { timeout: 15000, maximumAge: 60000 });
});
