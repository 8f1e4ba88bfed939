/** Stand-ins for images that the tests cannot pull. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { kubernetesProgram } from '../programs.ts'
import { runCommand } from './command.ts'
import type { ImageSpec } from './images.ts'

/** The sandbox image in `etc/containerd.toml`. */
export const PAUSE: ImageSpec = {
  name: 'registry.example/pause:1',
  entrypoint: ['sleep', 'infinity'],
}

/** For pods with `image: busybox`. */
export const BUSYBOX: ImageSpec = { name: 'docker.io/library/busybox:latest', cmd: ['sh'] }

/** Debian's HAProxy. */
export const HAPROXY: ImageSpec = {
  name: 'docker.io/library/haproxy:3.2-alpine',
  debian: ['haproxy'],
  user: 99,
  cmd: ['haproxy', '-W', '-db', '-f', '/usr/local/etc/haproxy/haproxy.cfg'],
}

/** An image of one statically linked program. */
export function programImage(name: string, program: string): ImageSpec {
  return { name, files: { '/program': program }, entrypoint: ['/program'] }
}

/** The CSI sidecars that the manifests name, built from their Go modules. */
export async function sidecarImages(): Promise<ImageSpec[]> {
  const images: ImageSpec[] = []
  for (const file of ['agent/daemonset.yaml', 'csi/deployment.yaml']) {
    const text = await readFile(
      join(import.meta.dirname, '../../../deploy/kubernetes', file),
      'utf8',
    )

    for (const [name, program] of text.matchAll(/(?<=image: )\S+\/(csi-[\w-]+):\S+/g)) {
      const path = program!.endsWith('registrar')
        ? await runCommand(join(import.meta.dirname, '../programs/registrar'), [])
        : await kubernetesProgram(program!)

      images.push(programImage(name, path.trim()))
    }
  }

  return images
}
