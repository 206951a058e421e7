// Next.js calls `register` once in each server, before the first request, and not during the build.
// All servers need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.

async function sendMails({ signal }) {
  console.log('sends mail')
  await new Promise((resolve) => signal.addEventListener('abort', resolve))
}

// snippet
export async function register() {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    const { shared } = await import('seafoam')
    const cluster = await shared()
    cluster.runAsLeader(sendMails, { job: 'mailer' }).catch(console.error)
  }
}
// end
