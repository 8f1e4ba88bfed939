/** `keelson volume watch`: watch volumes for changes. */
import { watchAll } from '../../noun/index.ts'
import { defineVerb, optionalArgument, text } from '../../verb/index.ts'
import { volumeKind } from './kind.ts'
import { drawVolume } from './live.ts'

/** `volume watch`. */
export const watch = defineVerb({
  name: 'watch',
  summary: 'watch volumes for changes',
  description:
    'For a single volume on a terminal, shows a live view of its replicas and connections.',
  args: { name: optionalArgument('only this volume', 'volume') },
  flags: { selector: text('selector', 'filter by label selector', { short: 'l' }) },
  examples: ['volume watch', 'volume watch data', 'volume watch -o json'],
  async run({ args: { name }, flags: { selector }, session }) {
    const isDrawn = session.format === 'table' || session.format === 'wide'
    if (name && isDrawn && session.terminal.stdout.isTTY) return drawVolume(session, name)

    await watchAll(session, { resource: 'Volume', kind: volumeKind }, name, selector)
  },
})
