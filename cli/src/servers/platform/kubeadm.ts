/** Creates the Kubernetes cluster with kubeadm, and joins nodes to it. */
import { KeelsonError } from '@keelson/shared/errors'
import { runOn, writeFiles } from '../host/index.ts'
import { type JoinSecret, KUBEADM_CONFIG, kubeadmFiles, LOCAL_ENDPOINT } from './kubeadm-config.ts'
import {
  ADMIN_KUBECONFIG,
  CONFIG,
  CONTROL_PORTS,
  JOINED_MARK,
  KUBECTL,
  PROGRAMS,
} from './layout.ts'
import type { PlatformPlan, PlatformServer } from './survey.ts'

const LOG_FILE = '/var/log/keelson-kubeadm.log'
const CHECKED_MARK = `${CONFIG}/checked`

/** Runs `kubeadm init`, which keeps the certificates of an earlier attempt. */
export async function initKubernetes(first: PlatformServer, plan: PlatformPlan): Promise<void> {
  await writeFiles(first, kubeadmFiles(plan, first))
  await runKubeadm(first, 'init')
}

/** Runs `kubeadm join` on a server that has not finished it. */
export async function joinKubernetes(
  server: PlatformServer,
  first: PlatformServer,
  plan: PlatformPlan,
): Promise<void> {
  // kubeadm refuses the name of a node that an interrupted attempt has registered.
  await runOn(server, 'systemctl stop kubelet')
  await runOn(first, `${KUBECTL} delete node ${server.name} --ignore-not-found`)

  await writeFiles(server, kubeadmFiles(plan, server, await createJoinSecret(first)))
  await runKubeadm(server, 'join')
}

async function createJoinSecret(first: PlatformServer): Promise<JoinSecret> {
  const command = await runOn(
    first,
    `${PROGRAMS}/bin/kubeadm token create --kubeconfig ${ADMIN_KUBECONFIG} --ttl 1h --print-join-command`,
  )
  const [, token, hash] = /--token (\S+).*(sha256:\w+)/s.exec(command) ?? []
  if (token && hash) return { token, caCertHashes: [hash] }
  throw new KeelsonError('UNKNOWN', `kubeadm on ${first.name} printed no join token`)
}

/**
 * The output goes to a file, so kubeadm survives a lost connection. Its checks pass only once,
 * because they would object to the ports and files of an earlier attempt.
 */
async function runKubeadm(server: PlatformServer, verb: 'init' | 'join'): Promise<void> {
  await runOn(
    server,
    `export PATH=${PROGRAMS}/bin:$PATH
    run() {
      kubeadm ${verb} "$@" --config ${KUBEADM_CONFIG} >>${LOG_FILE} 2>&1 ||
        { tail -n 12 ${LOG_FILE}; echo 'kubeadm failed; its output is in ${LOG_FILE}'; exit 1; } >&2
    }

    [ -e ${CHECKED_MARK} ] || run phase preflight
    touch ${CHECKED_MARK}
    run --skip-phases preflight ${verb === 'init' ? '--skip-token-print' : ''}
    sync -f /etc /var/lib
    touch ${JOINED_MARK}
    sync ${CONFIG}`,
  )
}

/** The administrator's kubeconfig for a control plane node's API server. */
export async function readAdminKubeconfig(server: PlatformServer): Promise<string> {
  const text = await runOn(server, `cat ${ADMIN_KUBECONFIG}`)
  return text.replace(LOCAL_ENDPOINT, `${server.address}:${CONTROL_PORTS.api}`)
}
