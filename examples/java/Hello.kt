import seafoam.BroadcastEvent
import seafoam.Config
import seafoam.Seafoam
import seafoam.StatusEvent

/** Hello.java in Kotlin. Start it in two terminals. */
fun main() {
  Seafoam.start(Config().tags(mapOf("language" to "kotlin"))).use { cluster ->
    cluster.events().use { events ->
      cluster.ready(2)
      cluster.broadcast("hello")
      for (event in events) {
        when (event) {
          is StatusEvent -> println("${event.node.name} is ${event.status}")
          is BroadcastEvent -> return println("${event.origin.name} says ${event.text()}")
          else -> {}
        }
      }
    }
  }
}
