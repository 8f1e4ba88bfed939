/** Configures and starts the coordinators, and reads their admin credentials. */

import { endpointOf } from '@keelson/shared/model'
import type { Session } from '../../verb/index.ts'
import {
  canConnect,
  inParallel,
  requireNoCrashLoop,
  restartService,
  runOn,
  type StepListener,
  waitFor,
  writeFiles,
} from '../host/index.ts'
import type { ControlPlaneServer, InspectedServer } from './inspect.ts'
import { API_PORT, COORDINATOR_DATA, ETCD_CONFIG, ETCD_PORT, RELEASE_DIRECTORY } from './layout.ts'
import { installCoordinatorUnit } from './services.ts'

/** The cluster CA and an admin token. */
export interface AdminCredentials {
  readonly authorityPem: string
  readonly token: string
}

/** The coordinator's flags for the etcd with these members. */
export function storeOptions(voters: readonly string[]): string {
  const endpoints = voters.map((address) => endpointOf(address, ETCD_PORT))
  return [
    `--store etcd://${endpoints.join()}`,
    `--store-ca ${ETCD_CONFIG}/ca.pem`,
    `--store-cert ${ETCD_CONFIG}/member.pem`,
    `--store-key ${ETCD_CONFIG}/member.key`,
  ].join(' ')
}

/** A coordinator prefers its own etcd member, so that another server's failure affects it less. */
function clusterOptions({ address, name }: ControlPlaneServer, voters: readonly string[]): string {
  const own = endpointOf(address, API_PORT)
  const listen = address.includes(':') ? own : `0.0.0.0:${API_PORT}`
  const store = storeOptions([address, ...voters.filter((one) => one !== address).sort()])
  return `--node ${name} --listen ${listen} --advertise ${address} --servers ${own} ${store}`
}

/**
 * Makes every coordinator run with these etcd voters. Stopped ones start together, and running ones
 * then restart one at a time if their flags differ.
 */
export async function syncCoordinators(
  session: Session,
  servers: readonly InspectedServer[],
  voters: readonly string[],
  report: StepListener,
): Promise<void> {
  async function sync(server: InspectedServer): Promise<void> {
    const { name, state } = server
    const options = clusterOptions(server, voters)
    const content = `# Written by keelson.\nCLUSTER_OPTIONS="${options}"\n`
    await writeFiles(server, [{ path: `${ETCD_CONFIG}/coordinator.env`, content, mode: '644' }])

    if (state.runningOptions !== options) {
      report(name, `${state.isCoordinatorRunning ? 'restarting' : 'starting'} the coordinator`)
      await installCoordinatorUnit(server)
      await restartService(server, 'keelson-coordinator')
    }

    await untilListening(session, server)
  }

  const list = {
    path: `${ETCD_CONFIG}/voters`,
    content: `${voters.toSorted().join(' ')}\n`,
    mode: '644',
  }

  await inParallel(servers, (server) => writeFiles(server, [list]))

  const coordinators = servers.filter(({ role }) => role === 'coordinator')
  await inParallel(
    coordinators.filter(({ state }) => !state.isCoordinatorRunning),
    sync,
  )

  for (const server of coordinators) {
    if (server.state.isCoordinatorRunning) await sync(server)
  }
}

/** A coordinator opens its port once it has loaded the cluster state. */
async function untilListening(session: Session, server: ControlPlaneServer): Promise<void> {
  await waitFor(session, `the coordinator on ${server.name}`, async () => {
    await requireNoCrashLoop(server, 'keelson-coordinator')
    return canConnect(server, server.address, API_PORT)
  })
}

/** Runs an offline command of the coordinator against the server's own etcd member. */
export function runOffline(server: ControlPlaneServer, command: string): Promise<string> {
  const program = `runuser -u keelson -- ${RELEASE_DIRECTORY}/keelson-coordinator`
  return runOn(
    server,
    `set -f; cd /
    install -d -m 700 -o keelson -g keelson ${COORDINATOR_DATA}
    ${program} ${command} --data ${COORDINATOR_DATA} ${storeOptions([server.address])}`,
  )
}

/** Waits for the CLI context that a coordinator writes once the cluster has a leader. */
export async function readAdminCredentials(
  session: Session,
  coordinators: readonly ControlPlaneServer[],
): Promise<AdminCredentials> {
  const { parse } = await import('yaml')
  const script = `cat ${COORDINATOR_DATA}/config.yaml 2>/dev/null || true`
  const text = await waitFor(session, 'the admin token', async () =>
    (await inParallel(coordinators, (server) => runOn(server, script))).find(Boolean),
  )

  // Pretty errors would quote the token.
  const [{ authority, token }] = parse(text, { prettyErrors: false }).contexts
  return { authorityPem: authority, token }
}
