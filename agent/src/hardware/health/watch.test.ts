/** What is remembered between questions: which disk has its turn, and what grew lately. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner } from '@keelson/shared/exec'
import type { DiskFacts } from '@keelson/shared/model'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createCounterHistory } from '../counter-history.ts'
import { collectPci } from '../pci.ts'
import { createSysReader } from '../sysfs/reader.ts'
import { tempTree } from '../test-trees.ts'
import { createSmartPoller } from './smart-poller.ts'

const HOUR_MS = 3_600_000

const facts = (...names: readonly string[]): DiskFacts => ({
  disks: names.map((name) => ({
    uid: `serial:${name}`,
    identity: 'SERIAL',
    kernelName: name,
    paths: [],
    links: [],
    partitions: [],
    holders: [],
    signature: '',
  })),
})

/** smartctl with a script: what each disk answers, and whom it was asked about. */
function scripted() {
  const asked: string[] = []
  const answers = new Map<string, object | number | Error>()
  const runner: CommandRunner = {
    async run({ args }: Command) {
      const device = args.at(-1)!
      asked.push(device.replace('/dev/', ''))

      const answer = answers.get(device.replace('/dev/', '')) ?? healthy(0)
      if (answer instanceof Error) throw answer

      const [exitCode, stdout] =
        typeof answer === 'number' ? [answer, ''] : [0, JSON.stringify(answer)]

      return { exitCode, stdout, stderr: '', durationMs: 1 }
    },
  }

  return { asked, answers, runner }
}

const healthy = (mediaErrors: number) => ({
  smart_status: { passed: true },
  nvme_smart_health_information_log: { critical_warning: 0, media_errors: mediaErrors },
})

describe('the disk health monitor', () => {
  const watching = () => {
    const clock = createFakeClock()
    const script = scripted()
    const reader = createSysReader('/nowhere')
    const history = createCounterHistory(clock)
    return { clock, ...script, watch: createSmartPoller({ ...script, clock, reader, history }) }
  }

  it('polls all disks at the start, then one at a time in rotation', async () => {
    const { asked, clock, watch } = watching()
    const disks = facts('sda', 'sdb', 'sdc')
    expect(watch.isComplete()).toBe(false)
    await watch.ask(disks)
    expect(watch.isComplete()).toBe(true)
    await watch.ask(disks)
    expect(asked.splice(0)).toEqual(['sda', 'sdb', 'sdc'])
    await clock.advance(600_000)
    await watch.ask(disks)
    expect(asked.splice(0)).toEqual(['sda'])
    await watch.ask(disks)
    expect(asked).toEqual(['sdb'])
  })

  it('does not wake a sleeping disk, and keeps its last result', async () => {
    const { answers, clock, watch } = watching()
    answers.set('sdb', 3)
    await watch.ask(facts('sda', 'sdb'))
    expect(watch.evidence('serial:sdb', []).silence).toMatch(/in standby/)
    answers.set('sda', 3)
    await clock.advance(600_000)
    await watch.ask(facts('sda', 'sdb'))
    expect(watch.evidence('serial:sda', []).silence).toBeUndefined()
    expect(watch.readings().map(({ uid }) => uid)).toEqual(['serial:sda'])
  })

  it('says why a disk has no health data, and forgets a removed disk', async () => {
    const { answers, watch } = watching()
    answers.set('sda', new KeelsonError('DEADLINE_EXCEEDED', 'smartctl took longer than 30000 ms'))
    await watch.ask(facts('sda', 'sdb'))
    expect(watch.evidence('serial:sda', []).silence).toBe('smartctl took longer than 30000 ms')
    await watch.ask(facts('sda'))
    expect(watch.readings()).toEqual([])
  })

  it('does not consider a failing disk healthy when it stops answering', async () => {
    const { answers, clock, watch } = watching()
    answers.set('sda', {
      nvme_smart_health_information_log: { critical_warning: 0b100, media_errors: 0 },
    })
    await watch.ask(facts('sda'))
    expect(watch.evidence('serial:sda', []).predictsFailure).toBe(true)
    answers.set('sda', new KeelsonError('DEADLINE_EXCEEDED', 'smartctl took longer than 30000 ms'))
    await clock.advance(600_000)
    await watch.ask(facts('sda'))

    const { predictsFailure, silence } = watch.evidence('serial:sda', [])
    expect([predictsFailure, silence]).toEqual([true, 'smartctl took longer than 30000 ms'])
  })
})

describe('the history of hardware error counters', () => {
  it('survives a restart, and starts empty if its file is damaged', async () => {
    using tree = tempTree()
    const path = `${tree.root}/growth.json`
    const clock = createFakeClock()
    const history = createCounterHistory(clock, path)
    history.note('errors', 5)
    await clock.advance(HOUR_MS)
    history.note('errors', 7)
    history.mark('hot')
    await history.save()
    await clock.advance(HOUR_MS)

    const next = createCounterHistory(clock, path)
    expect(next.grownWithin('errors', 24 * HOUR_MS)).toBe(2)
    expect([1, 2].map((hours) => next.seenWithin('hot', hours * HOUR_MS))).toEqual([false, true])
    tree.write('/growth.json', '{"version":1,"coun')
    expect(createCounterHistory(clock, path).grownWithin('errors', 24 * HOUR_MS)).toBe(0)
  })
})

it('reports the highest PCIe link speed of the last day, not the idle speed', async () => {
  using tree = tempTree()
  const device = (address: string, file: string, text: string) =>
    tree.write(`/sys/bus/pci/devices/${address}/${file}`, text)

  const clock = createFakeClock()
  const history = createCounterHistory(clock)
  const context = {
    reader: createSysReader(tree.root),
    gap: () => undefined,
    breathe: async () => {},
  }

  const speed = async (now: string) => {
    device('0000:16:00.0', 'current_link_speed', now)
    const pci = await collectPci(context, history, () => new Map())
    return pci?.devices[0]?.linkGts
  }

  device('0000:16:00.0', 'max_link_speed', '16.0 GT/s PCIe')
  expect(await speed('2.5 GT/s PCIe')).toBeUndefined()
  expect(await speed('16.0 GT/s PCIe')).toBe(16)
  expect(await speed('2.5 GT/s PCIe')).toBe(16)
  await clock.advance(24 * HOUR_MS)
  expect(await speed('8.0 GT/s PCIe')).toBe(8)
})
