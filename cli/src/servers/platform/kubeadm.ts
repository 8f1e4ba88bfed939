/** Creates the Kubernetes cluster with kubeadm, and joins nodes to it. */
import { KeelsonError } from '@keelson/shared/errors'
import { quoteShellWord } from '@keelson/shared/exec'
import { runOn, writeFiles } from '../host/index.ts'
import {
  type JoinSecret,
  KUBEADM_CONFIG,
  kubeadmFiles,
  LOCAL_ENDPOINT,
  PATCHES,
  PROMOTION_CONFIG,
} from './kubeadm-config.ts'
import {
  ADMIN_KUBECONFIG,
  CONFIG,
  CONTROL_MARK,
  CONTROL_PORTS,
  JOINED_MARK,
  KUBECTL,
  PKI,
  PROGRAMS,
  STORE_CLIENT,
} from './layout.ts'
import type { PlatformPlan, PlatformServer } from './survey.ts'

const LOG_FILE = '/var/log/keelson-kubeadm.log'
const CHECKED_MARK = `${CONFIG}/checked`
const TEST_JOB_ATTEMPTS = 8
/** What all control plane nodes have in common. */
const SHARED_KEYS = [
  'ca.crt',
  'ca.key',
  'front-proxy-ca.crt',
  'front-proxy-ca.key',
  'sa.key',
  'sa.pub',
]

/** Runs `kubeadm init`, which keeps the certificates of an earlier attempt. */
export async function initKubernetes(first: PlatformServer, plan: PlatformPlan): Promise<void> {
  await writeFiles(first, kubeadmFiles(plan, first))
  if (plan.restoredFrom) await deleteFormerCredentials(first)

  await runKubeadm(
    first,
    `checked init --skip-token-print
    mark ${CONTROL_MARK}
    mark ${JOINED_MARK} ${plan.version}`,
  )
}

/**
 * A backup has copies of the former cluster's CA certificate, which are created again. This must
 * precede the kubelet's start, because a pod reads the CA only once.
 */
async function deleteFormerCredentials(server: PlatformServer): Promise<void> {
  const configMaps = await runOn(
    server,
    `${STORE_CLIENT} get --prefix --keys-only /registry/configmaps/`,
  )

  const keys = [
    ...configMaps.split('\n').filter((key) => key.endsWith('/kube-root-ca.crt')),
    '/registry/configmaps/kube-system/extension-apiserver-authentication',
  ]

  for (const key of keys) await runOn(server, `${STORE_CLIENT} del ${quoteShellWord(key)}`)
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
  await runKubeadm(server, `checked join; mark ${JOINED_MARK} ${plan.version}`)
}

/** Adds the control plane to a node that has joined. Its pods keep running. */
export async function promoteNode(
  server: PlatformServer,
  first: PlatformServer,
  plan: PlatformPlan,
): Promise<void> {
  for (const name of SHARED_KEYS) {
    const path = `${PKI}/${name}`
    await writeFiles(server, [{ path, content: await runOn(first, `cat ${path}`), mode: '600' }])
  }

  await writeFiles(server, kubeadmFiles(plan, server, await createJoinSecret(first)))
  await runKubeadm(
    server,
    `run join phase control-plane-prepare all --config ${PROMOTION_CONFIG}
    run join phase control-plane-join mark-control-plane --config ${PROMOTION_CONFIG}
    mark ${CONTROL_MARK}`,
  )
}

/** Runs `kubeadm upgrade`, which restores a control plane pod whose new version does not start. */
export async function upgradeWithKubeadm(
  server: PlatformServer,
  plan: PlatformPlan,
  isFirst: boolean,
): Promise<void> {
  await writeFiles(server, kubeadmFiles(plan, server))

  const script = `! grep -qxF ${plan.version} ${JOINED_MARK} || exit 0
    run upgrade ${isFirst ? `apply ${plan.version} --yes` : 'node'} --etcd-upgrade=false --patches ${PATCHES}
    mark ${JOINED_MARK} ${plan.version}`

  for (let attempt = 1; ; attempt++) {
    try {
      return await runKubeadm(server, script)
    } catch (error) {
      if (attempt === TEST_JOB_ATTEMPTS || !isLateTestJob(error)) throw error
    }
  }
}

/** Before it changes anything, kubeadm runs a Job. 1.35 gives it 15 s, too few on a busy server. */
function isLateTestJob(error: unknown): boolean {
  return KeelsonError.from(error).details.some((line) => line.includes('[ERROR CreateJob]'))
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
 * Runs a script with three functions. `run` logs to a file, so kubeadm survives a lost connection.
 * `checked` runs the preflight checks only once, because they would object to an earlier attempt's
 * ports and files. `mark` records a step once its files are durable.
 */
async function runKubeadm(server: PlatformServer, script: string): Promise<void> {
  await runOn(
    server,
    `export PATH=${PROGRAMS}/bin:$PATH
    run() {
      kubeadm "$@" >>${LOG_FILE} 2>&1 ||
        { tail -n 12 ${LOG_FILE}; echo 'kubeadm failed; its output is in ${LOG_FILE}'; exit 1; } >&2
    }
    checked() {
      [ -e ${CHECKED_MARK} ] || run $1 phase preflight --config ${KUBEADM_CONFIG}
      touch ${CHECKED_MARK}
      run "$@" --skip-phases preflight --config ${KUBEADM_CONFIG}
    }
    mark() { sync -f /etc /var/lib; echo "$2" >$1; sync $1 ${CONFIG}; }

    ${script}`,
  )
}

/** The administrator's kubeconfig for a control plane node's API server. */
export async function readAdminKubeconfig(server: PlatformServer): Promise<string> {
  const text = await runOn(server, `cat ${ADMIN_KUBECONFIG}`)
  return text.replace(LOCAL_ENDPOINT, `${server.address}:${CONTROL_PORTS.api}`)
}
