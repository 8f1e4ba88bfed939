/** Stand-ins for the images that a Kubernetes app names. */
import { join } from 'node:path'
import {
  addImage,
  BUSYBOX,
  type ImageSpec,
  PAUSE,
  programImage,
  runCommand,
  type TestNode,
} from '../../node/index.ts'
import { APPS, objectsOf } from '../../orders.ts'
import { kubernetesProgram } from '../../programs.ts'
import { addControlPlaneImages } from '../apps/kamaji-operator.ts'
import { TRAEFIK } from '../services/ingress.ts'
import { suppliedPart } from '../supplied-parts.ts'

/** The version of the tests' Kubernetes programs. */
export const VERSION = 'v1.34'
/** The version that the cluster is upgraded from. */
export const FORMER_VERSION = 'v1.33'

function imageOf(program: string, version = VERSION): string {
  const objects = objectsOf(APPS.find(({ kind }) => kind === 'Kubernetes')!, 'a', { version })
  return new RegExp(`[\\w./-]+/${program}:[\\w.]+`).exec(JSON.stringify(objects))![0]
}

async function formerProgram(name: string): Promise<string> {
  if (name === 'kubectl') return kubernetesProgram(name)

  const conda = join(import.meta.dirname, '../../programs/conda')
  const prefix = await runCommand(conda, [`kubernetes-server=${FORMER_VERSION.slice(1)}`])
  return join(prefix.trim(), 'bin', name)
}

/** An image whose program does nothing. */
function idleImage(program: string, version = VERSION): ImageSpec {
  return {
    name: imageOf(program, version),
    script: `printf '#!/bin/sh\\nexec sleep infinity' >${program}; chmod +x ${program}`,
    entrypoint: [`/${program}`],
  }
}

/** Imports the images of the pods in the tenant's namespace. */
export async function addManagementImages(node: TestNode): Promise<void> {
  const releaseOf = (version: string): string => imageOf('kubectl', version).split(':v')[1]!
  await addControlPlaneImages(node, releaseOf(VERSION))
  await addControlPlaneImages(node, releaseOf(FORMER_VERSION), formerProgram)

  for (const image of [
    TRAEFIK,
    {
      name: imageOf('kubevirt-cloud-provider'),
      files: { '/bin/kubevirt-cloud-controller-manager': suppliedPart('kubevirt-cloud-provider') },
    },
    idleImage('cluster-autoscaler', FORMER_VERSION),
    programImage(imageOf('kubevirt-csi-driver'), suppliedPart('kubevirt-csi-driver')),
    programImage(imageOf('csi-provisioner'), await kubernetesProgram('csi-provisioner')),
    programImage(imageOf('csi-attacher'), await kubernetesProgram('csi-attacher')),
    ...['cluster-autoscaler', 'csi-resizer', 'csi-snapshotter'].map((name) => idleImage(name)),
  ]) {
    await addImage(node, image)
  }
}

/** The images of the pods on a worker. */
export async function workerImages(): Promise<readonly ImageSpec[]> {
  const registrar = await runCommand(join(import.meta.dirname, '../../programs/registrar'), [])
  const driver = programImage(imageOf('kubevirt-csi-driver'), suppliedPart('kubevirt-csi-driver'))
  return [
    PAUSE,
    BUSYBOX,
    { ...driver, debian: ['e2fsprogs', 'mount', 'util-linux'] },
    {
      name: imageOf('csi-node-driver-registrar'),
      files: { '/registrar': registrar.trim() },
      // An emulated driver can miss the default of one second.
      entrypoint: ['/registrar', '--timeout=1m'],
    },
  ]
}
