/**
 * Upgrades a one-node cluster from the previous release to this checkout while a real guest runs:
 * `node test/released/upgrade.ts`. It needs what the part "guests" needs.
 */

import assert from 'node:assert/strict'
import { rm, symlink } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { RECORD_SCHEMAS } from '../../coordinator/src/state/index.ts'
import { build } from '../lab/fresh-containers.ts'
import { startGuestCluster } from '../machines/host.ts'
import { askerOf, untilPhase } from '../machines/life.ts'
import { temporaryDirectory, until } from '../programs/index.ts'

const OLD = build('test/lab/image/previous-checkout')
const NEW = resolve(import.meta.dirname, '../..')

await using programs = await temporaryDirectory()

async function install(program: string, checkout: string): Promise<void> {
  await rm(join(programs.path, program), { force: true })
  const path = join(checkout, program === 'keelson' ? '' : 'deploy/bin', program)
  await symlink(path, join(programs.path, program))
}

for (const program of ['keelson', 'keelson-agent', 'keelson-coordinator']) {
  await install(program, OLD)
}

await using cluster = await startGuestCluster([], programs.path)
await using restarted = new AsyncDisposableStack()
restarted.defer(() => cluster.coordinator.stop())
restarted.defer(() => cluster.agent.stop())
const ask = askerOf(cluster.keelson)
await cluster.boot('web')
const { meta, status } = (await ask('vm show web')).virtualMachine
const pid = cluster.libvirt.pidOf(meta.uid)
let changes = 0

/** Changes the VM's spec, so that the check is of a fresh report and not of the stored one. */
async function expectSameGuest(stage: string): Promise<void> {
  await until('the coordinator', () => ask('vm show web').catch(() => undefined))
  const policy = changes++ % 2 === 0 ? 'rerun-on-failure' : 'always'
  const { generation } = (await ask(`vm update web --run-policy ${policy}`)).virtualMachine.meta
  const now = await untilPhase(
    ask,
    'web',
    'RUNNING',
    ({ engine }) => engine.observedGeneration === generation,
  )

  assert.deepEqual([cluster.libvirt.pidOf(meta.uid), now.startedAt], [pid, status.startedAt])
  process.stdout.write(`${stage}: same guest at generation ${generation} (${now.engine.message})\n`)
}

async function replaceAgent(checkout: string): Promise<void> {
  await cluster.agent.stop()
  await install('keelson-agent', checkout)
  cluster.agent = cluster.startAgent()
}

await cluster.coordinator.stop()
await install('keelson-coordinator', NEW)
cluster.coordinator = cluster.startCoordinator()
await expectSameGuest('new coordinator, old agent')
await until('the new schema version', async () =>
  JSON.stringify(await ask('event list')).includes(`schema version ${RECORD_SCHEMAS.newest}`)
    ? true
    : undefined,
)
await ask('tenant create shop')
await ask('vm create second --tenant shop --cpu 1 --memory 128MiB --image guest')
await untilPhase(ask, 'second', 'RUNNING')
assert.match(JSON.stringify(await ask('volume list')), /shop--second/)

await replaceAgent(NEW)
await expectSameGuest('new agent')
await replaceAgent(OLD)
await expectSameGuest("old agent on the new agent's ledger")
