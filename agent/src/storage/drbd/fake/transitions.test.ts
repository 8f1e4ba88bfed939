import { readFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { expect, it } from 'vitest'
import {
  countNodes,
  RECORDINGS,
  replayTransitions,
  type TransitionHarness,
} from '../conformance/transitions.ts'
import { createTestNetwork } from './fixture.ts'

it.each(RECORDINGS.map((path) => [basename(path), path]))(
  'the simulated DRBD reproduces the state transitions recorded from the real kernel module in %s',
  async (_, path) => {
    const recording = await readFile(path, 'utf8')
    const { clock, hosts, network } = await createTestNetwork(countNodes(recording), {
      moduleVersion: '9.3.3',
    })

    const kernelOf = (node: string) => hosts.find(({ name }) => name === node)!.kernel
    const harness: TransitionHarness = {
      hosts,
      settleMs: 20_000,
      isRecording: false,
      setLink: network.setLink,
      isolate: network.isolate,
      async restart(node) {
        kernelOf(node).powerOff()
        kernelOf(node).powerOn()
      },
      write: (node, { uid }) => kernelOf(node).write(uid, 0, node),
      pause: () => clock.advance(1_000),
      now: () => clock.now(),
    }

    expect(await replayTransitions(harness, recording)).toBe(recording)
  },
)
