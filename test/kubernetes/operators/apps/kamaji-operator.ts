/** Kamaji in a pod, from the bundle's chart, and an etcd for its control planes. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { addImage, programImage, REGISTRY, type TestNode } from '../../node/index.ts'
import { APPS, objectsOf, SPACE } from '../../orders.ts'
import { kubernetesProgram } from '../../programs.ts'
import { copyChart } from '../local-charts.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { issueCertificate } from './cloudnative-pg.ts'
import { eventually } from './tenant.ts'

const NAMESPACE = 'cozy-kamaji'

/** Installs the operator. The test issues and injects its certificate, in place of cert-manager. */
export async function installKamaji(node: TestNode): Promise<void> {
  await addImage(node, programImage(`${REGISTRY}/kamaji:1`, suppliedPart('kamaji')))
  await node.ask('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } })

  const secret = 'kamaji-webhook-server-cert'
  await issueCertificate(node, NAMESPACE, secret, [`kamaji-webhook-service.${NAMESPACE}.svc`])

  const chart = await copyChart('packages/system/kamaji', node.directory, ['.helmignore'])
  for (const kind of ['certificate', 'issuer']) {
    await rm(join(chart, `charts/kamaji/templates/certmanager_${kind}.yaml`))
  }

  const values = {
    image: { repository: `${REGISTRY}/kamaji`, tag: '1' },
    podSecurityContext: { runAsUser: 65532 },
    replicaCount: 1,
    telemetry: { disabled: true },
    extraArgs: ['--leader-elect=false', '--controller-reconcile-timeout=5m'],
    resources: { limits: { cpu: '1' } },
    startupProbe: { failureThreshold: 120 },
    livenessProbe: { timeoutSeconds: 60 },
    readinessProbe: { initialDelaySeconds: 1, timeoutSeconds: 60 },
  }

  await node.run(await kubernetesProgram('helm'), [
    'upgrade',
    'kamaji',
    chart,
    '--install',
    '--take-ownership',
    '--wait',
    '--timeout=10m',
    `--namespace=${NAMESPACE}`,
    `--kubeconfig=${join(node.root, 'etc/kubernetes/kubeconfig.yaml')}`,
    `--set-json=kamaji=${JSON.stringify(values)}`,
  ])

  const { data } = (await node.ask('GET', `/api/v1/namespaces/${NAMESPACE}/secrets/${secret}`)).body
  for (const type of ['mutating', 'validating']) {
    const path = `/apis/admissionregistration.k8s.io/v1/${type}webhookconfigurations/kamaji-${type}-webhook-configuration`
    const { webhooks } = (await node.ask('GET', path)).body
    for (const { clientConfig } of webhooks) clientConfig.caBundle = data['ca.crt']
    await node.ask('PATCH', path, { webhooks })
  }
}

/** Applies the DataStore of an Etcd app, and starts its server in place of the etcd operator. */
export async function startDataStore(node: TestNode): Promise<void> {
  await startEtcd(node, SPACE)
  const etcd = APPS.find(({ kind }) => kind === 'Etcd')!
  const store = objectsOf(etcd, 'etcd', {}).find(({ kind }) => kind === 'DataStore')!
  await eventually(() => node.apply(store)).toEqual(undefined)
}

/** Starts the server of a namespace's Etcd app, and issues its certificates. */
export async function startEtcd(node: TestNode, namespace: string): Promise<void> {
  const image = `${REGISTRY}/kamaji-etcd:1`
  await addImage(node, { name: image, debian: ['etcd-client', 'etcd-server'] })
  await node.ask('POST', '/api/v1/namespaces', { metadata: { name: namespace } })
  await node.kubectl('wait', '-n', namespace, '--for=create', 'serviceaccount/default')

  const host = `etcd-client.${namespace}.svc`

  // One self-signed certificate serves as the CA, the server and Kamaji's client.
  await issueCertificate(node, namespace, 'etcd-ca-tls', ['root', host])

  const secrets = `/api/v1/namespaces/${namespace}/secrets`
  const { data } = (await node.ask('GET', `${secrets}/etcd-ca-tls`)).body
  await node.ask('POST', secrets, { metadata: { name: 'etcd-kamaji-tls' }, data })

  const command = [
    'etcd',
    '--data-dir=/tmp/data',
    '--listen-client-urls=https://0.0.0.0:2379',
    `--advertise-client-urls=https://${host}:2379`,
    '--unsafe-no-fsync',
    '--client-cert-auth',
    '--trusted-ca-file=/tls/ca.crt',
    '--cert-file=/tls/tls.crt',
    '--key-file=/tls/tls.key',
  ]

  const metadata = { name: 'etcd-client', namespace, labels: { app: 'etcd' } }
  const pod = {
    containers: [
      { name: 'etcd', image, command, volumeMounts: [{ name: 'tls', mountPath: '/tls' }] },
    ],
    volumes: [{ name: 'tls', secret: { secretName: 'etcd-ca-tls' } }],
  }

  const service = { selector: metadata.labels, ports: [{ port: 2379 }] }
  await node.apply(
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: pod },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: service },
  )
}

/** Imports the images of a control plane and of kubectl, tagged as this patch version. */
export async function addControlPlaneImages(
  node: TestNode,
  version: string,
  programOf = kubernetesProgram,
): Promise<void> {
  for (const name of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl']) {
    await addImage(node, {
      name: `registry.k8s.io/${name}:v${version}`,
      debian: ['libc6'],
      files: { [`/usr/bin/${name}`]: await programOf(name) },
    })
  }

  // There are no nodes to tunnel to, so Konnectivity's container only answers its probe.
  await addImage(node, {
    name: `registry.k8s.io/kas-network-proxy/proxy-server:v0.${version.split('.')[1]}.0`,
    script: `touch healthz; printf '#!/bin/sh\\nexec httpd -f -p 8134' >proxy-server
      chmod +x proxy-server`,
  })
}
