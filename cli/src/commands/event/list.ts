/** `keelson event list`: list recent events, oldest first, or follow new ones. */
import { EventServiceService, ListEventsResponse } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { renderTable } from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import { defineVerb, texts, toggle, wholeNumber } from '../../verb/index.ts'
import { eventColumns, eventName, groupColumns } from './columns.ts'
import { followEvents } from './follow.ts'

/** `event list`. */
export const list = defineVerb({
  name: 'list',
  summary: 'list recent events, oldest first, or follow new ones',
  description: 'With -o json, --watch prints one event per line.',
  flags: {
    subject: texts(
      'kind/name',
      'filter by resource kind or resource, such as volume or volume/data',
    ),
    warnings: toggle('only warnings'),
    limit: wholeNumber('count', 'maximum number of events (default: 100)', [1, 1_000]),
    grouped: toggle('collapse consecutive identical events into one with a count'),
    watch: toggle('stream new events until interrupted'),
  },
  examples: [
    'event list',
    'event list --subject volume/data',
    'event list --subject node/n1,volume/data --grouped',
    'event list --warnings --watch',
    'event list --watch -o json',
  ],
  async run({ flags, session }) {
    const { grouped, watch } = flags
    if (watch && grouped) throw usageError('--watch and --grouped are mutually exclusive')

    const client = await session.client()
    const [subject = '', ...subjects] = flags.subject
    const filter = { subject, subjects, warningsOnly: flags.warnings }
    const response = await client.call(EventServiceService.listEvents, {
      ...filter,
      grouped,
      newestFirst: false,
      pageSize: flags.limit ?? 0,
    })
    if (watch) return followEvents(session, filter, response)

    const { events } = response
    await session.print({
      json: listJson('events', ListEventsResponse.toJSON(response)),
      names: events.map(eventName),
      human: (style) => renderTable(grouped ? groupColumns : eventColumns, events, style),
    })

    const isTable = session.format === 'table' || session.format === 'wide'
    if (isTable && events.length === 0) session.progress.note('no events')
  },
})
