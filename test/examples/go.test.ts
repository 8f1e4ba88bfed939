/** Runs the commands of the integration page's Go example verbatim. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { codeBlocks, ROOT, readText } from '../docs/markdown.ts'
import { startCluster } from '../manifests/cluster.ts'
import { exampleEnvironment } from './environment.ts'

it('the Go example creates and resizes a VM, reports errors and passes go vet', async () => {
  await using cluster = await startCluster()
  const env = { ...process.env, ...(await exampleEnvironment(cluster.config)) }
  const shell = (script: string): Promise<{ stdout: string }> =>
    promisify(execFile)('test/go/with-go', ['sh', '-ec', script], { cwd: ROOT, env })

  const blocks = codeBlocks(readText('docs/how-to/automation/api-clients.md'))
  const commands = blocks.find((block) => block.includes('go run'))!

  expect((await shell(`${commands}\ngo vet .`)).stdout).toBe('from-go has 2 vCPUs\n')
  expect((await cluster.show('vm', 'from-go')).spec).toMatchObject({
    runPolicy: 'RUN_POLICY_HALTED',
    compute: { vcpus: 2, memoryBytes: String(2 ** 30) },
  })
  await expect(shell(commands)).rejects.toThrow('exists with other parameters')
})
