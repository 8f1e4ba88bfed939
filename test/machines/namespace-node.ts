/**
 * A one-node cluster of real parts: coordinator, agent, libvirt, Open vSwitch and OVN share
 * private namespaces. Guests are emulated once, not twice as on a lab node, so Debian can boot.
 */
import { writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { toolPath } from '@keelson/shared/exec'
import { createNamespace } from '../../agent/src/networks/ovn/testing/namespaces.ts'
import { createLibvirtNode } from '../../agent/src/vms/testing/index.ts'
import { execute, type Ran } from '../e2e/cluster.ts'
import { access, temporaryDirectory, until } from '../programs/index.ts'
import { installTools } from '../suites/packages.ts'
import { type Ask, askerOf } from './life.ts'

export interface NamespaceNode extends AsyncDisposable {
  readonly directory: string
  readonly ask: Ask
  /** A process in the node's namespaces. */
  readonly pid: number
  /** Runs a command on the client 192.0.2.1, which is connected to the node's interface eth1. */
  outside(...command: string[]): Promise<Ran>
}

const ROOT = resolve(import.meta.dirname, '../..')

const SET_UP_NETWORK = `
  mount -t tmpfs tmpfs /var/lib/openvswitch
  mkdir /run/openvswitch
  ovsdb-tool create /var/lib/openvswitch/conf.db /usr/share/openvswitch/vswitch.ovsschema
  ovsdb-server /var/lib/openvswitch/conf.db --remote=punix:/run/openvswitch/db.sock --pidfile --detach
  ovs-vsctl --no-wait init
  ovs-vsctl --no-wait set Open_vSwitch . other_config:userspace-tso-enable=true
  ovs-vswitchd --pidfile --detach
  ip netns add outside
  ip link add eth1 up type veth peer name eth0 netns outside
  ip -n outside address add 192.0.2.1/24 dev eth0
  ip -n outside link set eth0 up
  # The userspace datapath does not complete offloaded checksums.
  ip netns exec outside ethtool -K eth0 tx off`

/** XFS, because snapshots of a running VM need reflinks. */
const MOUNT_POOL = `
  truncate --size 16G "$0.img"
  mkfs.xfs -q "$0.img"
  mount --mkdir -o loop "$0.img" "$0"`

/** Loop devices outlive the namespaces. A running agent would attach them again. */
const RELEASE_POOL = `
  kill -9 $(cat "$0/../agent.pid")
  losetup --noheadings --output NAME,BACK-FILE | grep -F "$0/" | cut -d' ' -f1 | xargs -r losetup -d`

/** Starts the node n1 with the file pool "main". */
export async function startNamespaceNode(): Promise<NamespaceNode> {
  installTools(['test/machines', 'agent/src/vms'])

  await using started = new AsyncDisposableStack()
  const { path: directory } = started.use(await temporaryDirectory())
  const path = (name: string) => join(directory, name)
  const network = started.adopt(await createNamespace(), (one) => one.stop())
  const host = started.adopt(await createLibvirtNode(path('libvirt'), network.pid), (one) =>
    one.stop(),
  )

  host.run('sh', '-ec', SET_UP_NETWORK)

  const env = { PATH: toolPath(), KEELSON_CONFIG: path('config.yaml') }
  const run = (...command: string[]) =>
    execute('/usr/bin/nsenter', ['--all', `--target=${host.pid}`, ...command], env)

  const serve = (name: string, ...flags: string[]) => {
    const command = [
      join(ROOT, `deploy/bin/keelson-${name}`),
      'run',
      '--data',
      path(name),
      ...flags,
    ]

    host.run('sh', '-c', '"$@" >"$0.log" 2>&1 & echo $! >"$0.pid"', path(name), ...command)
  }

  const ask = askerOf((...args) => run(join(ROOT, 'keelson'), ...args))

  serve(
    'coordinator',
    '--listen',
    '127.0.0.1:7443',
    '--cli-context',
    path('config.yaml'),
    '--check',
  )
  await access(path('config.yaml'))

  const { token } = await until('the coordinator', () =>
    ask('cluster join-token create').catch(() => undefined),
  )

  await writeFile(path('token'), token, { mode: 0o600 })

  const emulation = 'machine.keelson.io/emulation=true'
  serve('agent', '--node', 'n1', '--join-token-file', path('token'), '--label', emulation)
  await until('the agent', async () => {
    const shown = await ask('node show n1').catch(() => undefined)
    return (
      ['machine', 'network'].every((one) => shown?.node.status.capabilities?.includes(one)) ||
      undefined
    )
  })
  host.run('sh', '-ec', MOUNT_POOL, path('pool'))
  started.defer(() => void host.run('sh', '-c', RELEASE_POOL, path('pool')))
  await ask(`pool create main --node n1 --kind FILE_THIN --path ${path('pool')}`)

  const all = started.move()
  return {
    ask,
    directory,
    pid: host.pid,
    outside: (...command) => run('ip', 'netns', 'exec', 'outside', ...command),
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  }
}
