/** The Kubernetes layer of a lab's cluster, and the programs that ask it for volumes. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Container, startContainer } from '../kubernetes/containers.ts'
import type { ControlPlane } from '../kubernetes/control-plane.ts'
import { kubernetesProgram } from '../kubernetes/programs.ts'
import { applyShippedRbac } from '../kubernetes/shipped-rbac.ts'
import { access, start } from '../programs/index.ts'
import type { LabCluster } from './cluster.ts'

/** Programs of Kubernetes that make, attach and grow volumes, with flags of their own. */
const SIDECARS = {
  'csi-provisioner': ['--extra-create-metadata'],
  'csi-attacher': [],
  'csi-resizer': ['--handle-volume-inuse-error=false'],
}

/** Starts them on this machine. */
export async function startLayer(
  kubernetes: Omit<ControlPlane, 'kill'>,
  { ask, config }: LabCluster,
): Promise<AsyncDisposable> {
  const kubeconfig = await applyShippedRbac(kubernetes)
  const path = (name: string) => join(kubernetes.directory, name)
  const { authority, server } = await access(config)
  const user = ['--user', 'kubernetes', '--role', 'kubernetes']
  const { token } = await ask('cluster', 'token', 'create', ...user)
  await writeFile(path('ca.pem'), authority)
  await writeFile(path('token'), token, { mode: 0o600 })

  const reach = ['--server', server, '--ca', path('ca.pem'), '--token-file', path('token')]
  const socket = ['--csi-socket', path('csi.sock'), '--kubeconfig', kubeconfig]
  const layer = start('deploy/bin/keelson-kubernetes', ['run', ...reach, ...socket])
  const sidecars: Container[] = []
  for (const [name, flags] of Object.entries(SIDECARS)) {
    const asked = ['--kubeconfig', kubeconfig, '--csi-address', path('csi.sock'), ...flags]
    const patience = ['--timeout=30s', '--retry-interval-max=2s']
    const program = await kubernetesProgram(name)
    const args = [...asked, ...patience]
    sidecars.push(startContainer({ program, args, environment: {}, log: path(`${name}.log`) }))
  }

  return {
    async [Symbol.asyncDispose]() {
      await Promise.all([layer.stop('SIGKILL'), ...sidecars.map((one) => one.stop())])
    },
  }
}
