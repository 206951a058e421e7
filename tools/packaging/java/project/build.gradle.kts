plugins { application }

repositories { maven { url = uri("seafoam-maven") } }

dependencies { implementation("seafoam:seafoam:${property("seafoamVersion")}") }

application {
    mainClass = "Hello"
    applicationDefaultJvmArgs = listOf("--enable-native-access=ALL-UNNAMED")
}
