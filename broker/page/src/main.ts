// The live page. Its session can only read; changes are requests to the admin interface, with the admin token.
import { Connection } from './connection.js';
import { find } from './dom.js';
import { ListingView } from './listing.js';
import type { View } from './view.js';
import { ClientView } from './views/client.js';
import { ClientsView } from './views/clients.js';
import { ConnectorsView } from './views/connectors.js';
import { consumers } from './views/consumers.js';
import { FinishedView } from './views/finished.js';
import { FlowView } from './views/flow.js';
import { JobsView } from './views/jobs.js';
import { KeysView } from './views/keys.js';
import { keyspaces } from './views/kv.js';
import { LeasesView } from './views/leases.js';
import { NoticesView } from './views/notices.js';
import { OverviewView } from './views/overview.js';
import { queues } from './views/queues.js';
import { RecordsView } from './views/records.js';
import { rpc } from './views/rpc.js';
import { schedules } from './views/schedules.js';
import { SendDialog } from './views/send.js';
import { streams } from './views/streams.js';
import { TenantsView } from './views/tenants.js';

const connection = new Connection((changed, access) => {
  if (access !== undefined) {
    sendDialog.offer(access);
    return offerWholeBroker(access.family === undefined);
  }
  for (const view of changed === 'token' ? views : withSession) view.restart();
});
const withSession = [new LeasesView(connection), new NoticesView(connection)];
const overview = new OverviewView(connection);
const tenants = new TenantsView(connection);
const sendDialog = new SendDialog(connection);
const views: View[] = [
  overview,
  new ListingView(connection, queues),
  new JobsView(connection),
  new FinishedView(connection),
  new FlowView(connection),
  new ListingView(connection, schedules),
  new ListingView(connection, streams),
  new RecordsView(connection),
  new ListingView(connection, consumers),
  new ListingView(connection, keyspaces),
  new KeysView(connection),
  new ListingView(connection, rpc),
  ...withSession,
  new ConnectorsView(connection),
  new ClientsView(connection),
  new ClientView(connection),
  tenants,
];
const tabs = views.filter(({ name, tab }) => name === tab);

function buttonOf({ tab }: View): HTMLElement {
  return find(`#${tab}-tab`);
}

function show(chosen: View, settings?: URLSearchParams): void {
  const losesFocus = views.some((view) => view !== chosen && view.panel.contains(document.activeElement));
  for (const view of views) view.panel.hidden = view !== chosen;
  for (const tab of tabs) {
    buttonOf(tab).setAttribute('aria-selected', String(tab.name === chosen.tab));
    buttonOf(tab).tabIndex = tab.name === chosen.tab ? 0 : -1;
  }
  buttonOf(chosen).setAttribute('aria-controls', chosen.name);
  buttonOf(chosen).scrollIntoView({ block: 'nearest', inline: 'center' });
  document.title = `${buttonOf(chosen).textContent} · Fitz · ${location.host}`;
  chosen.open(settings);
  if (losesFocus) chosen.panel.focus({ preventScroll: true });
}

/** The overview and the tenants concern the whole broker, so a token for one family begins with its queues. */
function offerWholeBroker(offered: boolean): void {
  for (const view of [overview, tenants]) {
    buttonOf(view).hidden = !offered;
    if (!offered && !view.panel.hidden) show(tabs[1] as View);
  }
}

/** Shows what the address names: #/view?settings. Without the slash the browser would scroll to the panel. */
function followLink(): void {
  const [, name, query] = /^#\/(\w*)\??(.*)/.exec(location.hash) ?? [];
  show(views.find((view) => view.name === name) ?? overview, new URLSearchParams(query));
}

/** Opens a tab as it was left, and lets the browser's Back return to the present view. */
function visit(tab: View): void {
  if (tab.panel.hidden) history.pushState(null, '', location.href);
  show(tab);
}

for (const tab of tabs) {
  buttonOf(tab).addEventListener('click', () => visit(tab));
  buttonOf(tab).addEventListener('keydown', (event) => {
    const offered = tabs.filter((other) => !buttonOf(other).hidden);
    const [next, previous] = [(offered.indexOf(tab) + 1) % offered.length, offered.indexOf(tab) - 1];
    const place = { ArrowDown: next, ArrowRight: next, ArrowUp: previous, ArrowLeft: previous, Home: 0, End: -1 }[
      event.key
    ];
    if (place === undefined || event.altKey || event.metaKey) return;
    const chosen = offered.at(place) as View;
    event.preventDefault();
    show(chosen);
    buttonOf(chosen).focus();
  });
  for (const back of document.querySelectorAll(`.back[data-tab=${tab.name}]`)) {
    back.addEventListener('click', () => visit(tab));
  }
}
addEventListener('hashchange', followLink);
find('#host').textContent = location.host;
followLink();
connection.open();
