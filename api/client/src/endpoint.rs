//! The declaration of an endpoint: its method, path, request and answer. The client builds its requests from it, and
//! the server its router and `/openapi.json`.

pub(crate) mod path;
pub(crate) mod request_builder;

use std::marker::PhantomData;

pub use reqwest::Method;

/// `Body` and `Answer` are each [`Json`], or `()` if there is no JSON. `N` is the number of the path's parameters.
pub struct Endpoint<Body, Answer, const N: usize> {
    /// The name of the constant. In camel case, it is the operation's id in `/openapi.json`.
    pub name: &'static str,
    pub method: Method,
    /// The path pattern, for example `/v1/rooms/{room}`.
    pub path: &'static str,
    pub types: PhantomData<fn(Body) -> Answer>,
}

/// Marks a request or an answer as the JSON of `T`.
pub struct Json<T>(PhantomData<T>);

/// A type whose JSON is valid where an endpoint takes `T`.
pub(crate) trait BodyFor<T>: serde::Serialize {}

impl<T: serde::Serialize> BodyFor<T> for T {}

pub const fn parameter_count(path: &[u8]) -> usize {
    match path {
        [] => 0,
        [first, rest @ ..] => (*first == b'{') as usize + parameter_count(rest),
    }
}

/// Defines an [`Endpoint`] constant for each line of the form `NAME: METHOD "path" (Body) -> Answer;`. The body and the
/// answer are optional. The answer of an event stream is the type that lists its events.
#[doc(hidden)]
#[macro_export]
macro_rules! endpoints {
    ($($visibility:vis $name:ident: $method:ident $path:literal $(($body:ty))? $(-> $answer:ty)?;)*) => {$(
        #[doc(hidden)]
        #[allow(unused_parens, reason = "without a type, the parentheses are the unit type")]
        $visibility const $name: $crate::endpoint::Endpoint<
            ($($crate::endpoint::Json<$body>)?),
            ($($crate::endpoint::Json<$answer>)?),
            { $crate::endpoint::parameter_count($path.as_bytes()) },
        > = $crate::endpoint::Endpoint {
            name: stringify!($name),
            method: $crate::endpoint::Method::$method,
            path: $path,
            types: ::std::marker::PhantomData,
        };
    )*};
}
