import type { RemoteHost } from '@keelson/shared/exec'
import { expect, it } from 'vitest'
import { requireNodeLibraries } from './packages.ts'

function hostThatAnswers(answer: string) {
  const scripts: string[] = []

  const run = async (script: string) => {
    scripts.push(script)
    return answer
  }

  return { host: { run } as unknown as RemoteHost, scripts }
}

it('names a missing library of Node.js without installing it', async () => {
  const { host, scripts } = hostThatAnswers('missing\n')

  await expect(requireNodeLibraries(host)).rejects.toMatchObject({
    code: 'FAILED_PRECONDITION',
    details: ['install it with: apt-get install libatomic1'],
  })
  expect(scripts).toHaveLength(1)
})

it('accepts a server that has the libraries', async () => {
  await expect(requireNodeLibraries(hostThatAnswers('').host)).resolves.toBeUndefined()
})
