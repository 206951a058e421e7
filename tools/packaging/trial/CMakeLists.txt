# Builds meet.c as a user does, with the shared and with the static library.
cmake_minimum_required(VERSION 4.4)
project(meet C)

find_package(seafoam REQUIRED)

foreach(kind seafoam static)
  add_executable(meet-${kind} meet.c)
  target_link_libraries(meet-${kind} PRIVATE seafoam::${kind})
endforeach()
