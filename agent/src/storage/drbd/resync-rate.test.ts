import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { watchLinkSpeeds } from './link-speeds.ts'
import { renderResource } from './render.ts'
import { configFixture } from './testing.ts'
import { profileOf } from './versions.ts'

function rendered(linkSpeedMbps?: number, options: Record<string, string> = {}): string[] {
  const context = { profile: profileOf('8.4.11', '9.22.0'), hostName: 'n1', twoPrimaries: false }
  const text = renderResource(configFixture(1, {}, { options }), { ...context, linkSpeedMbps })
  return text.match(/(c-max-rate|c-fill-target|max-buffers) \w+/g) ?? []
}

it.each<[number | undefined, string[]]>([
  [undefined, []],
  [1_000, []],
  [10_000, ['max-buffers 30518', 'c-fill-target 2442k', 'c-max-rate 610351k']],
  [400_000, ['max-buffers 131072', 'c-fill-target 10486k', 'c-max-rate 2621440k']],
])("derives DRBD's resync rate options from a link speed of %s Mbit/s", (speedMbps, options) => {
  expect(rendered(speedMbps)).toEqual(options)
})

it('a c-max-rate option in the storage class overrides the resync rate derived from the link speed', () => {
  expect(rendered(10_000, { 'disk.c-max-rate': '50M' })).toContain('c-max-rate 50M')
})

it('the link speed watcher keeps the highest speed it has seen when a link speeds up and slows down again', async () => {
  const clock = createFakeClock()
  const current = new Map<string, number>()
  const watch = await watchLinkSpeeds(clock, async () => current, expect.unreachable)
  for (const speedMbps of [10_000, 20_000, 10_000]) {
    current.set('10.0.0.1', speedMbps)
    await clock.advance(60_000)
  }

  expect(watch.speeds.get('10.0.0.1')).toBe(20_000)
  watch.stop()
})
