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
import { suppliedPart } from '../supplied-parts.ts'

/** The version of the tests' Kubernetes programs. */
export const VERSION = 'v1.34'
const OBJECTS = objectsOf(APPS.find(({ kind }) => kind === 'Kubernetes')!, 'a', {
  version: VERSION,
})

function imageOf(program: string): string {
  return new RegExp(`[\\w./-]+/${program}:[\\w.]+`).exec(JSON.stringify(OBJECTS))![0]
}

/** An image whose program does nothing. */
function idleImage(program: string, path = program): ImageSpec {
  return {
    name: imageOf(program),
    script: `printf '#!/bin/sh\\nexec sleep infinity' >${path}; chmod +x ${path}`,
    entrypoint: [`/${path}`],
  }
}

/** Imports the images of the pods in the tenant's namespace. */
export async function addManagementImages(node: TestNode): Promise<void> {
  await addControlPlaneImages(node, imageOf('kubectl').split(':v')[1]!)
  for (const image of [
    idleImage('kubevirt-cloud-provider', 'bin/kubevirt-cloud-controller-manager'),
    programImage(imageOf('kubevirt-csi-driver'), suppliedPart('kubevirt-csi-driver')),
    programImage(imageOf('csi-provisioner'), await kubernetesProgram('csi-provisioner')),
    programImage(imageOf('csi-attacher'), await kubernetesProgram('csi-attacher')),
    ...['cluster-autoscaler', 'csi-resizer', 'csi-snapshotter'].map((name) => idleImage(name)),
  ])
    await addImage(node, image)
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
