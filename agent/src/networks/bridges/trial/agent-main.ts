/**
 * Test process that runs the bridge driver in a network namespace. It can be killed, or kill
 * itself, between the steps of bridging the management link.
 */
import { readlinkSync } from 'node:fs'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { sameData } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { type CreateDriver, startRunner } from '../../../reconcile/index.ts'
import { createBridgeDriver } from '../driver.ts'
import { readNodeLinks } from '../host-links.ts'
import type { AgentOptions, TestAgentInput, TestAgentReport } from './node-fixture.ts'

const options = JSON.parse(process.argv[2]!) as AgentOptions
if (readlinkSync('/proc/self/ns/net') === options.forbiddenNamespace) {
  throw new Error('this is no place for trials: the links are those of the machine')
}

let left = options.diesAt

function step(): void {
  left--
  if (left === 0) process.kill(process.pid, 'SIGKILL')
}

const local = createLocalRunner()
const runner: CommandRunner = {
  run(command) {
    if (!command.args.includes('-json')) step()
    return local.run(command)
  },
}

const log = { debug() {}, info() {}, warn() {} }
const { links, path, patienceMs, servers, socket } = options
const parts = { runner, clock: systemClock, rng: seededRng(1) }

const create: CreateDriver = ({ wake }) => {
  const readLinks = () => readNodeLinks({ ...parts, links, tables: '/proc/self/net', servers })
  const trial = { path, servers: () => servers, patienceMs }
  const driver = createBridgeDriver(
    { ...parts, socket, readLinks, trial, clusterId: () => 'c1' },
    () => wake(),
  )

  return {
    ...driver,
    perform(what, { onProgress, signal }) {
      const told = (message: string) => {
        step()
        onProgress(message)
      }

      return driver.perform(what as never, { signal, onProgress: told })
    },
  }
}

const itemRunner = startRunner([create], { ...parts, log, onChange: () => undefined })
let number = 0
let said: TestAgentReport | undefined
setInterval(() => {
  const told = { number, items: itemRunner.observed() }
  if (said && sameData(said, told)) return

  said = told
  process.send?.(told)
}, 20)
process.on('message', (message) => {
  const offer = message as TestAgentInput
  number = offer.number
  itemRunner.offer(offer.items)
})
process.on('SIGTERM', () => void itemRunner.stop().then(() => process.exit()))
process.on('disconnect', () => process.exit())
