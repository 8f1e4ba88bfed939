/** Removes Kubernetes from a server, without touching the data of any volume. */
import type { Session } from '../../verb/index.ts'
import { type NamedHost, runOn, waitFor } from '../host/index.ts'
import { forwardPodTraffic } from '../setup/index.ts'
import { keepStoreMembers, SET_STORE_ASIDE, untilStoreServes } from './etcd.ts'
import {
  AGENT_CSI_DROP_IN,
  CONFIG,
  CONTROL_UNITS,
  KUBECTL,
  PLATFORM_RECORD,
  POD_INTERFACES,
  PROGRAMS,
  UNITS,
  WORKER_UNITS,
} from './layout.ts'
import { isControlNode } from './plan.ts'
import { SHARING_FILES } from './shared-resources.ts'
import { type PlatformPlan, type PlatformServer, writePlatformRecord } from './survey.ts'

const POD_BRIDGE = POD_INTERFACES['kube-router']
const ALL_UNITS = [...CONTROL_UNITS, ...WORKER_UNITS].join(' ')
/** Pods' volumes and root file systems are mounted below these. */
const STATE_DIRECTORIES = '/var/lib/kubelet /var/lib/containerd /run/containerd'

const STOP = `stop() {
  for unit; do [ ! -e ${UNITS}/$unit ] || systemctl disable -q --now $unit; done
}`

/** Stops what would restart pods or change volumes. Do this on all servers first. */
export async function stopPlatformControllers(
  server: PlatformServer,
  plan: PlatformPlan,
): Promise<void> {
  await writePlatformRecord(server, { plan, phase: 'removing' })
  await runOn(server, `${STOP}\nstop keelson-kubernetes.service kubelet.service`)
}

/** Stops the pods and uninstalls everything but the record. etcd's data is moved aside. */
export async function uninstallPlatform(server: PlatformServer, plan: PlatformPlan): Promise<void> {
  await stopPods(server)
  await runOn(
    server,
    `${STOP}
    stop keelson-kubernetes-pods.service
    systemctl kill --signal KILL containerd || true
    stop ${ALL_UNITS}
    rm -f ${AGENT_CSI_DROP_IN} ${SHARING_FILES.join(' ')}
    (cd ${UNITS} && rm -f ${ALL_UNITS})
    systemctl daemon-reload
    ! grep -qs csi-socket /proc/$(systemctl show -P MainPID keelson-agent)/cmdline || systemctl restart keelson-agent`,
  )

  await removePodNetwork(server, plan)
  await deleteFiles(server)
}

/** Ends the removal. Until then, a repeated command finds the server. */
export async function forgetPlatform(server: PlatformServer): Promise<void> {
  await runOn(server, `rm -f ${PLATFORM_RECORD}; sync -f /etc`)
}

/** Stops pods and unmounts their volumes, until the next boot. Ignores other kubelets. */
export async function stopPods(server: NamedHost): Promise<void> {
  await runOn(
    server,
    `[ -e ${CONFIG}/stop-pods ] && [ -e ${UNITS}/containerd.service ] || exit 0
    systemctl stop kubelet
    systemctl start containerd
    ${CONFIG}/stop-pods`,
  )
}

/** Stops one node's pods, and makes the cluster of the `others` forget the node. */
export async function leaveKubernetes(
  session: Session,
  server: PlatformServer,
  others: readonly PlatformServer[],
  plan: PlatformPlan,
): Promise<void> {
  const members = others.filter((one) => isControlNode(plan, one))
  // The remaining members may need every vote.
  for (const member of members) await untilStoreServes(session, member)

  await stopPlatformControllers(server, plan)
  await stopPods(server)
  await keepStoreMembers(session, members[0]!, members)
  await waitFor(session, 'the API server', () =>
    runOn(members[0]!, `${KUBECTL} delete node ${server.name} --ignore-not-found`),
  )

  const controlPlane = plan.controlPlane.filter(({ name }) => name !== server.name)
  for (const other of others) {
    await writePlatformRecord(other, { ...other.survey.record!, plan: { ...plan, controlPlane } })
  }
}

async function removePodNetwork(
  server: PlatformServer,
  { podSubnet }: PlatformPlan,
): Promise<void> {
  await runOn(
    server,
    `for path in /run/netns/cni-*; do [ ! -e $path ] || ip netns delete $(basename $path); done
    ip link delete ${POD_BRIDGE} 2>/dev/null || true
    ip route flush root ${podSubnet}

    for tables in iptables ip6tables; do
      rules=$($tables-save 2>/dev/null) || continue
      echo "$rules" | grep -q KUBE- || continue
      echo "$rules" | grep -vE 'KUBE-|kube-router|${POD_BRIDGE}|node port traffic|comply with network policies' | $tables-restore
    done
    for set in $(ipset list -n 2>/dev/null | grep -E 'KUBE-|kube-router'); do ipset destroy $set || true; done
    nft delete table inet keelson-kubernetes 2>/dev/null || true`,
  )
  await forwardPodTraffic(server.host, undefined)
}

async function deleteFiles(server: PlatformServer): Promise<void> {
  await runOn(
    server,
    `below() { awk -v top="$1/" 'index($2, top) == 1 { print $2 }' /proc/self/mounts | tac; }

    for directory in ${STATE_DIRECTORIES}; do
      [ -d $directory ] || continue
      directory=$(realpath $directory)
      # The kubelet holds each block volume with a loop device.
      losetup -nO NAME,BACK-FILE | awk -v top="$directory/" 'index($2, top) == 1 { print $1 }' | xargs -r losetup -d
      below $directory | xargs -rn1 umount || true

      # Deleting through a mount would destroy the files of a volume.
      [ -z "$(below $directory)" ] || { echo "cannot unmount $(below $directory)" >&2; exit 1; }
      find $directory -xdev -mindepth 1 -delete
    done

    ${SET_STORE_ASIDE}
    rm -rf --one-file-system ${CONFIG} ${PROGRAMS} /etc/kubernetes /etc/cni/net.d /var/log/pods /var/log/containers
    rm -rf /run/cni-addresses /run/keelson-csi /run/keelson-kubectl
    rm -f /etc/modules-load.d/keelson-kubernetes.conf /etc/sysctl.d/keelson-kubernetes.conf`,
  )
}
