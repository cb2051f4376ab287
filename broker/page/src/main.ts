// The live page: it only reads, and the broker lets its session do nothing else.
import { Connection } from './connection.js';
import { find } from './dom.js';
import { LeasesTab } from './leases.js';
import { ListingTab, queues, streams } from './listings.js';
import { NoticesTab } from './notices.js';
import type { Tab } from './tab.js';

const connection = new Connection(() => {
  for (const tab of tabs) tab.restart();
});
const leases = new LeasesTab(connection);
const tabs: Tab[] = [
  leases,
  new ListingTab(connection, queues),
  new ListingTab(connection, streams),
  new NoticesTab(connection),
];

function buttonOf({ name }: Tab): HTMLElement {
  return find(`#${name}-tab`);
}

function show(chosen: Tab, settings?: URLSearchParams): void {
  for (const tab of tabs) {
    tab.panel.hidden = tab !== chosen;
    buttonOf(tab).setAttribute('aria-selected', String(tab === chosen));
    buttonOf(tab).tabIndex = tab === chosen ? 0 : -1;
  }
  document.title = `${buttonOf(chosen).textContent} · Fitz · ${location.host}`;
  chosen.open(settings);
}

/** Shows what the address names: #/tab?settings. Without the slash the browser would scroll to the panel. */
function followLink(): void {
  const [, name, query] = /^#\/(\w*)\??(.*)/.exec(location.hash) ?? [];
  show(tabs.find((tab) => tab.name === name) ?? leases, new URLSearchParams(query));
}

tabs.forEach((tab, i) => {
  buttonOf(tab).addEventListener('click', () => show(tab));
  buttonOf(tab).addEventListener('keydown', (event) => {
    const place = { ArrowRight: (i + 1) % tabs.length, ArrowLeft: i - 1, Home: 0, End: -1 }[event.key];
    if (place === undefined || event.altKey || event.metaKey) return;
    const next = tabs.at(place) as Tab;
    event.preventDefault();
    show(next);
    buttonOf(next).focus();
  });
});
addEventListener('hashchange', followLink);
find('#host').textContent = location.host;
followLink();
connection.open();
