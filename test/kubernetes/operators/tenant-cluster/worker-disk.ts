/** A worker's disk in place of Ubuntu's: kubeadm, the kubelet, containerd and unpacked images. */
import { existsSync } from 'node:fs'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../../programs/index.ts'
import { startContainer } from '../../containers.ts'
import { addImage, type ImageSpec, runCommand } from '../../node/index.ts'
import { kubernetesProgram } from '../../programs.ts'

const WORKER = join(import.meta.dirname, 'worker')
const PACKAGES = [
  'containerd',
  'containernetworking-plugins',
  'linux-image-cloud-amd64',
  'mount',
  'procps',
  'socat',
  'udev',
  'util-linux',
]

/** Writes the disk as qcow2. */
export async function makeWorkerDisk(path: string, images: readonly ImageSpec[]): Promise<void> {
  await using work = await mkdtempDisposable(join(tmpdir(), 'keelson-worker-'))
  const root = join(work.path, 'root')
  const debian = await runCommand(join(import.meta.dirname, '../../node/unpack-debian'), PACKAGES)
  for (const tree of [debian.trim(), join(WORKER, 'root')]) {
    await runCommand('cp', ['--archive', '--no-target-directory', tree, root])
  }

  for (const name of ['kubeadm', 'kubelet']) {
    await runCommand('cp', [await kubernetesProgram(name), join(root, 'usr/bin')])
  }

  await unpackImages(root, work.path, images)
  await runCommand(join(WORKER, 'make-disk'), [root, path])
}

/** An emulated containerd would need minutes for this. */
async function unpackImages(
  root: string,
  work: string,
  images: readonly ImageSpec[],
): Promise<void> {
  const socket = join(work, 'containerd.sock')
  const config = join(work, 'containerd.toml')
  const disabled = ['grpc.v1.cri', 'internal.v1.opt', 'snapshotter.v1.aufs']
  const plugins = JSON.stringify(disabled.map((name) => `io.containerd.${name}`))
  await writeFile(config, `version = 2\ndisabled_plugins = ${plugins}\n`)

  const containerd = startContainer({
    program: 'containerd',
    args: [
      `--address=${socket}`,
      `--config=${config}`,
      `--root=${root}/var/lib/containerd`,
      `--state=${work}/state`,
    ],
    environment: {},
    log: join(work, 'containerd.log'),
  })

  try {
    await until('containerd', () => existsSync(socket) || undefined)
    const env = { CONTAINERD_ADDRESS: socket, CONTAINERD_NAMESPACE: 'k8s.io' }
    const exec = (...command: string[]): Promise<string> => runCommand('env', command, { env })
    for (const image of images) await addImage({ root: '/', exec }, image)
  } finally {
    await containerd.stop()
  }
}
