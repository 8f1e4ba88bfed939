/** Joins lab nodes to a Kubernetes cluster, each with a real kubelet and containerd. */
import { readFile } from 'node:fs/promises'
import type { ControlPlane } from '../kubernetes/control-plane.ts'
import type { LabHost } from './host.ts'
import { OUTSIDE } from './lab.ts'

const DATA = '/var/lib/kubelet'
const CSI_SOCKET = `${DATA}/plugins/csi.keelson.io/csi.sock`

/** Flags of an agent that mounts volumes for the pods of its host. */
export const FOR_PODS = ['--csi-socket', CSI_SOCKET]

/** Where pods have their volumes, as a pattern of the shell. */
export const POD_VOLUMES = `${DATA}/pods/*/volumes/kubernetes.io~csi/*/mount`

/** What the kubelet of a host says since it was started. */
export const KUBELET_LOG = '/var/log/kubelet.log'

/** Starts the kubelet of a host, as a service manager would after a boot. */
export async function startKubelet(
  host: LabHost,
  { kubeconfig }: Pick<ControlPlane, 'kubeconfig'>,
): Promise<void> {
  const access = await readFile(kubeconfig, 'utf8')
  await host.write('/etc/kubernetes/kubeconfig', access.replace('127.0.0.1', OUTSIDE))

  // Go interrupts its own threads all the time, which an emulated processor is slow at. The
  // registrar ends when it has waited for the driver for a while; in a pod it is started again.
  await host.ok(`
    export GODEBUG=asyncpreemptoff=1 GOGC=400
    mkdir -p ${DATA}/plugins_registry
    kubelet --config /etc/kubernetes/kubelet.yaml --kubeconfig /etc/kubernetes/kubeconfig \\
      --hostname-override ${host.name} </dev/null >${KUBELET_LOG} 2>&1 &
    until csi-node-driver-registrar --timeout 1m --csi-address ${CSI_SOCKET} \\
      --kubelet-registration-path ${CSI_SOCKET} --plugin-registration-path ${DATA}/plugins_registry
    do sleep 1; done </dev/null >/var/log/registrar.log 2>&1 &`)
}
