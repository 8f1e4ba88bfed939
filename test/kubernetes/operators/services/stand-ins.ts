/** Small servers around the services under test. */
import { addImage, BUSYBOX, type TestNode } from '../../node/index.ts'
import { schemalessDefinition } from '../../published-kinds.ts'
import { POSTGRES } from '../apps/cloudnative-pg.ts'
import { eventually, NAMESPACE, once } from '../apps/tenant.ts'

const CNPG = 'postgresql.cnpg.io/v1'

interface Server {
  readonly namespace: string
  readonly name: string
  readonly image: string
  readonly port: number
  readonly command: readonly string[]
}

function startServer(node: TestNode, server: Server): Promise<void> {
  const { command, image, name, namespace, port } = server
  const labels = { server: name }
  const metadata = { name, namespace }
  const template = { metadata: { labels }, spec: { containers: [{ name, image, command }] } }
  const spec = { selector: { matchLabels: labels }, template }
  return node.apply(
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port }] } },
  )
}

/** Starts a Deployment and Service that answer `/cgi-bin/run` with a shell script's output. */
export function startWebServer(
  node: TestNode,
  namespace: string,
  name: string,
  script: string,
): Promise<void> {
  const serve = `mkdir /tmp/cgi-bin; echo "$0" >/tmp/cgi-bin/run; chmod +x /tmp/cgi-bin/run
    exec httpd -f -h /tmp`

  const program = `#!/bin/sh\necho Content-Type: text/plain; echo\n${script}`
  const command = ['sh', '-c', serve, program]
  return startServer(node, { namespace, name, image: BUSYBOX.name, port: 80, command })
}

/** Sets an object's status as soon as the object exists. */
export function reportStatus(node: TestNode, path: string, status: object): Promise<void> {
  return eventually(async () => (await node.ask('PATCH', path, { status })).status).toEqual(200)
}

/** Installs CloudNativePG's kind Cluster, without the operator. */
export const installDatabaseKind = once((node: TestNode) =>
  node.apply(schemalessDefinition(CNPG, 'Cluster')),
)

/** Runs a plain PostgreSQL server for one of the tenant's Clusters. */
export async function startDatabase(node: TestNode, name: string): Promise<void> {
  await addImage(node, POSTGRES)
  const script = `export PGDATA=/tmp/data; initdb --no-sync
    echo host all all all trust >>$PGDATA/pg_hba.conf; exec postgres -F -h 0.0.0.0 -k /tmp`

  const command = ['sh', '-ec', script]
  await startServer(node, { namespace: NAMESPACE, name, image: POSTGRES.name, port: 5432, command })
  await node.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `${name}-app`, namespace: NAMESPACE },
    stringData: { host: name, dbname: 'postgres', username: 'postgres', password: 'unused' },
  })

  const cluster = `/apis/${CNPG}/namespaces/${NAMESPACE}/clusters/${name}`
  await reportStatus(node, cluster, { readyInstances: 1 })
}
