// Starts a cluster for one test, as docs/fixtures.md describes. The program must be on the PATH.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

export async function startCluster (t, ...flags) {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('ZKC_')))
  const child = spawn('zkcontroller', ['dev', '--fixture', ...flags], { env, stdio: ['pipe', 'pipe', 'inherit'] })
  await once(child, 'spawn')
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next()
  if (!line) throw new Error('zkcontroller did not start')
  const ready = JSON.parse(line)

  // call sends a GET, or a POST if there is a body.
  async function call (route, body) {
    const response = await fetch(`http://${ready.admin}/fixture/${route}`, body && { method: 'POST', body: JSON.stringify(body) })
    const answer = await response.json()
    if (!response.ok) throw new Error(answer.error)
    return answer
  }

  t.after(async () => {
    for (const event of (await call('timeline')).events) t.diagnostic(`${event.time}  ${event.message}`)
    child.stdin.end()
  })
  return { bootstrap: ready.bootstrap_servers.split(','), brokers: ready.brokers, call }
}
