cmake_minimum_required(VERSION 3.16)
project(consumer C CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(seafoam 0.6 REQUIRED)

foreach(language c cpp)
  foreach(kind seafoam static)
    add_executable(${language}-${kind} main.${language})
    target_link_libraries(${language}-${kind} PRIVATE seafoam::${kind})
  endforeach()
endforeach()
