//! Only compiled: the public names of each library crate, in the forms in which a program depends on them.
//! What has openraft's types in its signature is left out.

/// Each of these can be imported from this path.
macro_rules! paths {
    ($($($module:ident)::+ { $($name:ident),* $(,)? })*) => {
        $(const _: () = {
            use $($module)::+::{$($name),*};
        };)*
    };
}

/// A program fills these structs in, so they have exactly these fields.
macro_rules! filled {
    ($($($name:ident)::+ { $($field:ident $(: $type:ty)?),* $(,)? })*) => {
        $(const _: fn($($name)::+) = |value| {
            $(let $field $(: $type)? = value.$field;)*
            let _ = $($name)::+ { $($field),* };
        };)*
    };
}

/// A program reads these fields. The structs may get further ones.
macro_rules! read {
    ($($($name:ident)::+ { $($field:ident $(: $type:ty)?),* $(,)? })*) => {
        $(const _: fn(&$($name)::+) = |value| {
            $(let _ $(: &$type)? = &value.$field;)*
        };)*
    };
}

/// A program matches these enums without a wildcard, so they have exactly these variants.
macro_rules! matched {
    ($($($name:ident)::+ { $($variant:ident),* $(,)? })*) => {
        $(const _: fn(&$($name)::+) = |value| {
            use $($name)::+ as Enum;
            match value {
                $(Enum::$variant { .. } => {})*
            }
        };)*
    };
}

/// A program names these variants. The enums may get further ones.
macro_rules! open {
    ($($($name:ident)::+ { $($variant:ident),* $(,)? })*) => {
        $(const _: fn(&$($name)::+) = |value| {
            use $($name)::+ as Enum;
            $(let _ = matches!(value, Enum::$variant { .. });)*
        };)*
    };
}

/// These types have these methods and constants.
macro_rules! methods {
    ($($type:path { $($method:ident),* $(,)? })*) => {
        $(const _: fn() = || {
            $(let _ = <$type>::$method;)*
        };)*
    };
}

/// `Client` has these async methods, with these signatures.
macro_rules! calls {
    ($($method:ident($($argument:ident: $type:ty),*) -> $answer:ty;)*) => {
        $(async fn $method(client: &Client, $($argument: $type),*) -> Result<$answer, Error> {
            client.$method($($argument),*).await
        })*
    };
}

mod api;
mod bench;
mod client;
mod node;
mod search;
mod state_machine;
mod storage;
