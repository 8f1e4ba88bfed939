/**
 * The data of simulated DRBD volumes. The nodes share a kernel, so a volume is one loop device,
 * which a node's CSI plugin finds while the coordinator has the volume attached there.
 */
import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Cluster, volumeWriterNodes } from '../../../../kubernetes/src/cluster/index.ts'
import { type Container, startContainer } from '../../containers.ts'
import { CTL, NODE_NAME, runCommand, type WorkerNode } from '../../node/index.ts'

const VOLUMES = '/var/lib/volumes'
const PLUGIN = '/var/lib/kubelet/plugins/csi.keelson.io'
/** `ctl stop` detaches the loop devices of this directory. */
const DATA = '/var/lib/keelson-agent'

/** Starts the CSI node plugin and its registrar on a node. */
export async function startNodePlugin({ root }: WorkerNode): Promise<readonly Container[]> {
  rmSync(join(root, VOLUMES), { recursive: true, force: true })
  for (const path of [DATA, PLUGIN, VOLUMES]) mkdirSync(join(root, path), { recursive: true })
  const registrar = await runCommand(join(import.meta.dirname, '../../programs/registrar'), [])
  if (!existsSync(join(root, 'opt/registrar'))) {
    copyFileSync(registrar.trim(), join(root, 'opt/registrar'))
  }

  const socket = `${PLUGIN}/csi.sock`
  const script = '/opt/checkout/test/kubernetes/operators/kubevirt/node-plugin.ts'
  const commands = [
    ['/opt/checkout/node_modules/.bin/node', script, socket, VOLUMES],
    [
      '/opt/registrar',
      `--csi-address=${socket}`,
      `--kubelet-registration-path=${socket}`,
      '--plugin-registration-path=/var/lib/kubelet/plugins_registry',
      '--timeout=1m',
    ],
  ]

  return commands.map((command) =>
    startContainer({
      program: CTL,
      args: [root, 'exec', 'setpriv', '--pdeathsig=KILL', ...command],
      environment: {},
      log: join(root, 'var/log/csi.log'),
    }),
  )
}

/** The file with a volume's data. */
export function dataFile(first: WorkerNode, uid: string): string {
  return join(first.root, DATA, uid)
}

/** Keeps the nodes' devices in step with the coordinator's attachments. */
export function serveSharedDisks(
  { volumes }: Cluster,
  nodes: ReadonlyMap<string, WorkerNode>,
): void {
  volumes.onChange((name) => {
    const volume = volumes.all().get(name)
    for (const [node, { root }] of nodes) {
      const record = join(root, VOLUMES, name)
      if (!volume || !volumeWriterNodes(volume).includes(node)) {
        rmSync(record, { force: true })
      } else if (!existsSync(record)) {
        const sizeBytes = Number(volume.spec!.sizeBytes)
        const file = dataFile(nodes.get(NODE_NAME)!, volume.meta!.uid)
        execFileSync('truncate', [`--size=${sizeBytes}`, file])

        const device = execFileSync('losetup', ['--find', '--nooverlap', '--show', file])
        const devicePath = device.toString().trim()
        writeFileSync(
          record,
          JSON.stringify({ devicePath, sizeBytes, phase: 'Ready', message: '' }),
        )
      }
    }
  })
}
