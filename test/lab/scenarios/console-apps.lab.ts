/** The web console's app forms and their kubectl commands, on a real Kubernetes API server. */
import { execFileSync } from 'node:child_process'
import { dirname } from 'node:path'
import { expect, it } from 'vitest'
import { startBrowser } from '../../console/browser.ts'
import { signIn } from '../../console/user.ts'
import { startDriver } from '../../kubernetes/driver.ts'
import { kubernetesProgram } from '../../kubernetes/programs.ts'

it("creates, changes and deletes an app with the web console's forms, and with the kubectl commands copied from them", async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using driver = await startDriver()
  await using browser = await startBrowser()
  const { kubeconfig, kubectl } = driver.kubernetes
  const ask = async (line: string) =>
    (await driver.keelson.keelson(...line.split(' '), '-o', 'json')).json()

  await kubectl('create', 'namespace', 'tenant-shop')
  await ask('tenant create shop')

  const { token } = await ask('cluster token create --user ada --role admin --tenant shop')
  const user = await signIn(browser, (await ask('console')).url, token)
  const env = {
    PATH: dirname(await kubernetesProgram('kubectl')),
    HOME: dirname(kubeconfig),
    KUBECONFIG: kubeconfig,
  }

  async function runCommand(): Promise<void> {
    execFileSync('/bin/sh', ['-c', await user.command()], { env })
    await user.cancel()
  }

  const replicas = (): Promise<string> =>
    kubectl('get', 'postgres', '-n', 'tenant-shop', '-o', 'jsonpath={.items[*].spec.replicas}')

  for (const [name, finish] of Object.entries({ form: user.submit, copied: runCommand })) {
    await user.visit('apps')
    await user.open('New app')
    await user.audit('app-kinds')
    await user.open('Postgres', { Name: name, replicas: '3' }, user.dialog)
    await finish()
    expect(await replicas()).toBe('3')
    await user.visit(`apps/${encodeURIComponent(`tenant-shop/Postgres/${name}`)}`)
    await user.open('Change', { replicas: '4' })
    await user.audit('app-form')
    await finish()
    expect(await replicas()).toBe('4')
    await user.open('Delete')
    await finish((await user.dialog.locator('.confirm b').textContent()) ?? '')
    await expect.poll(replicas).toBe('')
  }

  expect(user.errors).toEqual([])

  await ask('tenant create bank --memory 1GiB')

  const admin = await signIn(
    browser,
    (await ask('console')).url,
    (await ask('cluster token create --user lee --role admin')).token,
  )

  await admin.visit('tenants/bank')
  await admin.open('Download kubeconfig', { 'API server URL': driver.kubernetes.server })

  const [download] = await Promise.all([admin.page.waitForEvent('download'), admin.submit()])
  expect(await kubectl('--kubeconfig', await download.path(), 'get', 'quota')).toContain(
    'tenant-quota',
  )
})
