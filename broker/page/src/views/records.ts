// The records of one stream, newest first.
import { codeColumn } from '../columns.js';
import type { Connection } from '../connection.js';
import { type Content, ContentView } from '../content.js';
import { instant, moment, printable, size } from '../format.js';
import { type Answers, streamRecordsPath } from '../gen/admin.js';
import type { Detail } from '../inspector.js';
import { bodyCell, bodyContent, payloadFacts } from '../payload.js';

type StreamRecord = Answers['stream_record'];

const records: Content<StreamRecord> = {
  name: 'records',
  tab: 'streams',
  path: streamRecordsPath,
  items: 'records',
  noun: 'records',
  filter: 'before',
  cursor: 'before',
  key: ({ offset }) => String(offset),
  order: (a, b) => b.offset - a.offset,
  at: ({ offset }) => ({ before: String(offset + 1) }),
  columns: [
    { name: 'id', title: 'Offset', width: '4.6rem', value: ({ key }) => key },
    { name: 'at', title: 'Time', width: '4.2rem', value: ({ item }) => instant(Date.parse(item.created_at)) },
    { name: 'type', title: 'Type', width: '0.4fr', value: ({ item }) => printable(item.discriminator) || '–' },
    codeColumn('body', 'Body', ({ item }) => bodyCell(item.body, item)),
    { name: 'bytes', title: 'Size', width: '4.2rem', numeric: true, value: ({ item }) => size(item.size) },
  ],
};

export class RecordsView extends ContentView<StreamRecord> {
  constructor(connection: Connection) {
    super(connection, records);
  }

  protected describe(item: StreamRecord): Detail {
    const { offset, created_at, discriminator, headers = [], metadata, body } = item;
    return {
      title: `Record ${offset}`,
      facts: [['Committed', moment(created_at)], ['Type', discriminator || '–'], ...payloadFacts('Body', item)],
      headers: headers.map(({ name, value }) => [name, value]),
      contents: { ...bodyContent('Body', body, item), ...(metadata ? { Metadata: metadata } : {}) },
    };
  }
}
