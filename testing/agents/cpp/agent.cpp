// The agent in C++. ../README.md describes its roles. They are headers, because each further
// translation unit would compile seafoam.hpp again.
#include "caller.hpp"
#include "holder.hpp"
#include "listener.hpp"
#include "member.hpp"
#include "nested.hpp"

int main(int count, char** words) {
  const Arguments arguments(words + 1, words + count);
  const std::string& role = arguments.at(0);
  if (role == "member") {
    member::run();
  } else if (role == "listener") {
    Listener(arguments.at(1)).run();
    return 1;
  } else if (role == "caller") {
    run_caller(arguments.at(1), arguments.at(2), arguments.at(3));
  } else if (role == "holder") {
    Holder(arguments).run();
  } else if (role == "nested") {
    Nested(arguments).run();
  } else {
    throw std::invalid_argument(role + " is not a role");
  }
}
