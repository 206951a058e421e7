import { Cluster } from 'seafoam'

const cluster = await Cluster.start()
for await (const event of cluster.events({ initial: true })) {
  if (event.type === 'status') console.log(event.node.name, event.status)
  if (event.type === 'closed' && event.error) throw event.error
}
