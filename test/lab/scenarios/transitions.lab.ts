/** Checks the recorded state transitions on a real DRBD 9. UPDATE_GOLDEN=1 records them again. */
import { readFile, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import {
  countNodes,
  RECORDINGS,
  replayTransitions,
  type TransitionHarness,
} from '../../../agent/src/storage/drbd/conformance/transitions.ts'
import { openReplicationHost } from '../drbd/harness.ts'
import { type Lab, startLab } from '../index.ts'
import { isolate, rejoin } from './partitions.ts'

const isRecording = process.env.UPDATE_GOLDEN === '1'

let lab: Lab
beforeAll(async () => {
  lab = await startLab({ name: 'transitions', hosts: 4 })
})
afterAll(() => lab?.[Symbol.asyncDispose]())

it.each(RECORDINGS.map((path) => [basename(path), path]))(
  'DRBD 9 behaves as in %s',
  async (_, path) => {
    const recording = await readFile(path, 'utf8')
    const nodes = lab.hosts.slice(0, countNodes(recording))
    const hosts = await Promise.all(nodes.map((host) => openReplicationHost(host)))
    onTestFinished(async () => {
      for (const { name, sh } of nodes) {
        rejoin(lab, name)
        await sh('drbdsetup secondary data --force=yes')
      }

      await Promise.all(hosts.map((host) => host.close()))
    })

    const harness: TransitionHarness = {
      hosts,
      settleMs: isRecording ? 12_000 : 2_000,
      isRecording,
      setLink: (a, b, connected) => (connected ? lab.heal(a, b) : lab.cut(a, b)),
      isolate: (node) => isolate(lab, node),
      restart: async (node) => void (await lab.host(node).ok('drbdsetup down data')),
      write: (node, state) => hosts.find(({ name }) => name === node)!.write(state, 0, node),
      pause: () => delay(250),
      now: Date.now,
    }

    const played = await replayTransitions(harness, recording)
    if (isRecording) await writeFile(path, played)
    else expect(played).toBe(recording)
  },
)
