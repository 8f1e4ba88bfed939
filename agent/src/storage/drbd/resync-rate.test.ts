import { mkdir, mkdtempDisposable, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { readLinkSpeeds, watchLinkSpeeds } from './link-speeds.ts'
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
  [100, []],
  [1_000, ['max-buffers 6104', 'c-fill-target 489k', 'c-max-rate 122070k']],
  [10_000, ['max-buffers 61036', 'c-fill-target 4883k', 'c-max-rate 1220703k']],
  [25_000, ['max-buffers 131072', 'c-fill-target 12208k', 'c-max-rate 3051757k']],
  [400_000, ['max-buffers 131072', 'c-fill-target 16778k', 'c-max-rate 4194304k']],
])("derives DRBD's resync rate options from a link speed of %s Mbit/s", (speedMbps, options) => {
  expect(rendered(speedMbps)).toEqual(options)
})

it('a c-max-rate option in the storage class overrides the resync rate derived from the link speed', () => {
  expect(rendered(10_000, { 'disk.c-max-rate': '50M' })).toContain('c-max-rate 50M')
})

it('a busy volume keeps resyncing, on thin and thick pools', () => {
  const context = { profile: profileOf('9.3.3', '9.34.0'), hostName: 'n1', twoPrimaries: false }
  for (const discardsZeros of [true, false]) {
    expect(renderResource(configFixture(1, { discardsZeros }), context)).toContain('c-min-rate 40M')
  }
})

it('an address on an Open vSwitch bridge gets the speed of the uplink', async () => {
  await using links = await mkdtempDisposable(join(tmpdir(), 'keelson-links-'))

  async function addLink(name: string, files: Record<string, string>, master = ''): Promise<void> {
    const path = join(links.path, name)
    await mkdir(path)
    for (const [file, text] of Object.entries(files)) await writeFile(join(path, file), text)
    if (master) await symlink(`../${master}`, join(path, 'master'))
  }

  await addLink('br-ex', {})
  await addLink('eno1', { device: '', speed: '1000' }, 'ovs-system')
  await addLink('bond0', { bonding: '', speed: '2000' }, 'ovs-system')
  await addLink('tap1', { speed: '10000' }, 'ovs-system')
  await addLink('eno2', { device: '', speed: '25000' })
  await addLink('ens3', { device: '', speed: '-1' })

  const addresses = Object.fromEntries(
    ['br-ex', 'eno2:1', 'ens3'].map((label) => [label, [{ address: `on ${label}` }]]),
  )

  const speeds = await readLinkSpeeds(links.path, addresses)
  expect(Object.fromEntries(speeds)).toEqual({ 'on br-ex': 2_000, 'on eno2:1': 25_000 })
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
