// Shows one tab of a page at a time (`ui/tabs.rs`).

/** Opens the tab that contains this element, if there is one, and remembers it for the user's return to this page. */
function openTab(element) {
  const tab = element?.closest('[data-tabs] ~ .tab');
  if (!tab) return false;
  for (const link of $('[data-tabs]').children) {
    const open = link.hash === `#${tab.id}`;
    if (open) link.setAttribute('aria-current', 'true'); else link.removeAttribute('aria-current');
    $(link.hash).classList.toggle('closed', !open);
  }
  sessionStorage.setItem('tab', `${location.pathname}#${tab.id}`);
  return true;
}

/** Opens the tab that the address names, or else the remembered one, or else the first. */
function restoreTab() {
  if (!$('[data-tabs]') || openTab(anchored())) return;
  const [path, id] = (sessionStorage.getItem('tab') ?? '').split('#');
  openTab((path === location.pathname && document.getElementById(id)) || $('[data-tabs] + .tab'));
}

document.addEventListener('click', (event) => {
  const link = event.target.closest('a[href^="#"]');
  const target = link && document.getElementById(link.hash.slice(1));
  if (!openTab(target)) return;
  event.preventDefault();
  // After a reload, an earlier anchor would open its own tab again.
  history.replaceState(history.state, '', location.pathname + location.search);
  if (!link.closest('[data-tabs]')) target.scrollIntoView({ block: 'nearest' });
});
