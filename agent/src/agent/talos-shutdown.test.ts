import type { CommandRunner } from '@keelson/shared/exec'
import { expect, it } from 'vitest'
import { releaseDrbdAtShutdown } from './talos-shutdown.ts'

const RESOURCES = [
  { name: 'stuck', role: 'Secondary' },
  { name: 'idle', role: 'Secondary' },
  { name: 'used', role: 'Primary' },
]

it.each([
  [['boot sequence: 9 phase(s)'], []],
  [['upgrade sequence: 13 phase(s)', 'upgrade sequence: failed'], []],
  [
    ['boot sequence: done: 20s', 'reboot sequence: 10 phase(s)'],
    ['down stuck', 'down idle'],
  ],
  [
    ['upgrade sequence: 13 phase(s)', 'phase drain (1/13): 1 tasks(s)'],
    ['down stuck', 'down idle'],
  ],
])(
  'DRBD is taken down only during a Talos shutdown: the kernel log %j leads to the drbdsetup calls %j',
  async (lines, expected) => {
    const calls: string[] = []
    const runner: CommandRunner = {
      async run({ args, file }) {
        if (file === 'drbdsetup') calls.push(args.join(' '))
        if (args.includes('stuck')) throw new Error('held open')

        const stdout = lines.map((line) => `[  12.345678] [talos] ${line}\n`).join('')
        return { exitCode: 0, stdout, stderr: '', durationMs: 0 }
      },
    }

    await releaseDrbdAtShutdown(runner, RESOURCES, { warn: () => undefined })
    expect(calls).toEqual(expected)
  },
)
